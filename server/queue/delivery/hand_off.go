package delivery

import (
	"balsa/log"
	"balsa/log/batch"
	"balsa/raft"
	"balsa/server/queue/share"
)

// Hand-off gives a new batch to a waiting fetch at once. The entry that acquires the records is
// proposed right behind the batch, so one round of replication commits both, and the worker gets
// its records as soon as a plain consumer would.
//
// It works only if the batch is the next one for the group, and if order, limits, delays, priorities
// and transactions need no look at its records. In all other cases the append of the batch wakes a
// fetch, which calls Acquire. A group with a filter is not woken for a small batch without a record
// that it wants.

// maxHandOffBytes bounds a batch that is handed over. After a larger one, the next proposal might
// have to wait until there is room for it in flight, with the locks of the partition held.
const maxHandOffBytes = 1 << 20

// BeginProduce is called before a batch is proposed in a term. next is the offset that it will get.
// Until EndProduce, the append of the batch wakes no fetches: HandOff decides first who gets its
// records.
func (e *Engine) BeginProduce(term raft.Leadership, next log.Offset) { e.waiting.postpone(term, next) }

// EndProduce wakes the fetches that can acquire the records which were written since BeginProduce
// and not handed over.
func (e *Engine) EndProduce() { e.waiting.resume() }

// HandOff hands a batch that was just proposed in a term to one waiting fetch of each share group,
// where that is possible. h is its header, with the offset that it will get. Call HandOff between
// BeginProduce and EndProduce, and propose nothing else meanwhile.
func (e *Engine) HandOff(term raft.Leadership, b batch.Batch, h *batch.Header) {
	if e.waiting.total.Load() == 0 || !isSimple(b, h) || e.IsQueue() && (e.Delay() > 0 || mayHaveRules(b, h)) {
		return
	}
	if !e.mu.TryLock() {
		return // producers do not wait for fetches
	}
	defer e.mu.Unlock()
	var took []string
	budget := cpuBudget{left: handOffBudget}
	for group, f := range e.waiting.candidates() {
		if s, err := e.update(group); err == nil && e.term == term && e.handTo(s, f, b, h, &budget) {
			took = append(took, group)
		}
	}
	if len(took) > 0 {
		e.waiting.addHandOff(handOff{end: h.NextOffset(), bytes: int64(len(b)), groups: took})
	}
}

// isSimple says whether a batch is small, has a record at each of its offsets, and belongs to no
// transaction.
func isSimple(b batch.Batch, h *batch.Header) bool {
	complete := int64(h.Count) == int64(h.LastOffsetDelta)+1
	return complete && !h.IsTransactional() && !h.IsControl() && len(b) <= maxHandOffBytes
}

// handTo hands a batch to a fetch, if it is the next one for the group and the fetch can take it.
// It returns true if the fetch acquired all records. The caller holds e.mu.
func (e *Engine) handTo(
	s *sharePartition, f *WaitingFetch, b batch.Batch, h *batch.Header, budget *cpuBudget,
) (all bool) {
	next := share.Batch{First: h.BaseOffset, Last: h.LastOffset()}
	count := int(h.Count)
	if s.filter != nil {
		var ok bool
		if next.Records, ok = s.wantedOf(b, h, budget); !ok {
			return false
		}
		if count = len(next.Records); count == 0 {
			return true
		}
	}
	if !e.isNext(s, h) || !s.acquiring.TryLock() {
		return false
	}
	defer s.acquiring.Unlock()
	o := &f.offer
	if !o.mu.TryLock() {
		return false // another partition hands over records, which may take a round of replication
	}
	defer o.mu.Unlock()
	if s.config.Reserved && !o.args.Leased || !o.accepts(len(b)) {
		return false
	}
	d := e.acquireProposed(s, &o.args, next, len(b))
	if d == nil {
		o.args.Memory.ReleaseUnused()
		return false
	}
	o.args.Memory.Keep(len(b))
	o.open, o.by, o.handed = false, e, d
	f.wake()
	return d.count == count
}

// isNext says whether a proposed batch has the next records for a group, and they can be acquired
// without reading them. The caller holds e.mu.
func (e *Engine) isNext(s *sharePartition, h *batch.Header) bool {
	if s.config.Paused {
		return false
	}
	if s.config.ReadCommitted || s.policy.Ordered || s.config.Limits != nil || h.BaseOffset > s.leader.End() {
		return false
	}
	return !s.index.Full() && s.index.Idle(h.BaseOffset, e.Now().UnixMilli()) && e.Log.HasSpace()
}

// acquireProposed acquires records of a batch that was proposed and may not be written yet. It
// proposes that right behind the batch. It returns nil if the group gets no records, or if the
// proposal fails at once. The caller holds e.mu.
func (e *Engine) acquireProposed(s *sharePartition, a *AcquireArgs, b share.Batch, size int) *Delivery {
	args := e.acquireArgs(s, a)
	limitRecords(&args, e.fetchLimit(s, int(b.Last-b.First)+1, a.Peers))
	t := s.leader.Take(args)
	for from := b.First; from <= b.Last; {
		next := t.Lock(b, from, b.Last) // one stretch of wanted or unwanted records
		if next == from {
			break
		}
		from = next
	}
	acquired, change := t.Done()
	if len(acquired) == 0 {
		e.propose(s, change)
		return nil
	}
	p := e.proposeBehind(s, change, b.Last+1)
	if p.Failed() {
		return nil
	}
	s.index.Handed(acquired)
	s.spendCredit(countRecords(acquired))
	e.setTimer(s)
	return &Delivery{
		Decision: Decision{proposals: []Proposal{p}},
		records:  Records{Acquired: acquired, StateEpoch: s.epoch}, count: countRecords(acquired), size: size,
		read: func() ([]byte, error) { return e.readBatch(b.First, size) },
	}
}

// proposeBehind proposes a change about records that were just proposed. It takes effect only if
// the log ends at offset end when the entry is written. The caller has held e.mu since the change.
func (e *Engine) proposeBehind(s *sharePartition, c share.Change, end log.Offset) Proposal {
	var merged *deferredDecisions
	if d := s.deferred; d != nil && d.delay > maxDefer { // no client would hear of their failure
		if both, ok := d.change.Then(c); ok {
			c, merged, s.deferred = both, d, nil
			d.timer.Stop()
		}
	}
	e.proposeDeferred(s) // in an entry of its own, which takes effect in any case
	decided := entry{op: opChange, group: s.group, change: c}
	p := e.Log.ProposeBehind(e.term.Epoch, end, decided.encode())
	if s.inFlight = append(s.inFlight, p); merged != nil {
		merged.proposal = p
	}
	return p
}

// readBatch reads the batch at an offset.
func (e *Engine) readBatch(base log.Offset, size int) ([]byte, error) {
	slice, _, err := e.Log.Read(base, base+1, size, false)
	if err != nil {
		return nil, err
	}
	defer slice.Release()
	data, err := slice.AppendVerified(nil)
	if err != nil {
		return nil, storageError(err)
	}
	return data, nil
}
