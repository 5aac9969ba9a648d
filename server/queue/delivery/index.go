package delivery

import (
	"time"

	"balsa/log"
	"balsa/raft"
	"balsa/server/queue/lanes"
	"balsa/server/queue/share"
)

// Each share partition has an index of the records that wait (package lanes). This file reads the
// records that the index needs. A fetch does that before it acquires, up to a limit. The background
// reads the rest, and the records that arrive while nobody fetches.

const (
	// maxIndexBytes bounds the bytes that one call reads for the index.
	maxIndexBytes = 64 << 20
	// maxUrgentBytes bounds them for a fetch that looks for records with high priority.
	maxUrgentBytes = 256 << 20
	// highFromStep is the least by which share.Leader.HighFrom is moved forwards. A new leader reads
	// so many records in a few milliseconds.
	highFromStep = 4096
)

// indexBounds returns the limits of an index.
func indexBounds(rules lanes.Rules) lanes.Bounds {
	b := lanes.Bounds{Lanes: 500_000, Bytes: 256 << 20, Runs: maxWindowRuns, Charges: 1_000_000, Late: 2_000_000}
	if !rules.Fair {
		b.Lanes *= 2 // such an index fills up only if all its keys are held, and then the group stands still
	}
	return b
}

// updateIndex gives s an index that fits its settings. changed says that they may have changed. It
// returns true if the index has got new limits. The caller holds e.mu.
func (e *Engine) updateIndex(s *sharePartition, changed bool, now time.Time) (limited bool) {
	if !changed && s.index != nil && !s.index.Scattered() {
		return false
	}
	c := &s.config
	rules := lanes.Rules{
		Fair: c.Fair, Ordered: c.Policy.Ordered, Limited: c.Limits != nil, Priorities: e.IsQueue() && !c.Policy.Ordered, Filtered: s.filter != nil,
	}
	if rules.Priorities && c.Queue.MaxPriority > 0 {
		rules.Priorities, rules.MaxRank = false, c.Queue.MaxPriority
	}
	if s.index == nil || s.index.Rules() != rules || s.index.Scattered() {
		s.index = lanes.New(s.leader, rules, e.bounds(rules))
	}
	return c.Limits != nil && s.index.SetLimits(c.Limits, now.UnixMilli())
}

// indexScope says how far to index. The zero value means as far as the index needs.
type indexScope struct {
	below       log.Offset // all records below this offset
	firstWanted bool       // up to the first record that the group's filter wants
	inFlight    bool       // only the keys of the records in flight, if keys have limits
	// index, unless it is nil, ends the work when the group has another one. A failed proposal replaces
	// the index, and each fails while the leadership is handed over.
	index *lanes.Index
}

// indexRead is a read for an index.
type indexRead struct {
	index *lanes.Index // nil: there is nothing to read
	term  raft.Leadership
	need  lanes.Need
	span  readSpan
}

// nextIndexRead returns the next read that the index of s needs below end. The caller holds
// e.mu.
func (e *Engine) nextIndexRead(s *sharePartition, scope indexScope, end log.Offset) indexRead {
	e.countIndex(s, countStep)
	now := e.Now().UnixMilli()
	var need lanes.Need
	switch {
	case scope.index != nil && scope.index != s.index:
	case scope.inFlight:
		if s.config.Limits != nil {
			need = s.index.NeedInFlight()
		}
	case scope.below > 0:
		need = s.index.NeedBelow(scope.below, end, now)
	case !scope.firstWanted || s.leader.Counts().Acquired == 0 && s.index.Empty(now):
		need = s.index.Need(end, now)
	}
	if need.Kind == lanes.Nothing {
		return indexRead{}
	}
	rules := s.index.Rules()
	span := readSpan{
		from: need.From, to: need.To, committed: s.config.ReadCommitted,
		keys: rules.Keyed(), priorities: rules.Prioritized(),
	}
	if need.Kind == lanes.InFlight {
		span.committed = false // the group may have had another isolation level then
	} else {
		span.filter, span.unread, span.marks = s.filter, s.leader.End(), true
		span = e.forGroup(span, s.group)
	}
	if need.Kind == lanes.Unread || need.Kind == lanes.Prescanned {
		span = e.findDelays(span)
	}
	return indexRead{s.index, e.term, need, span}
}

// readForIndex reads the first piece of an indexRead.
func (e *Engine) readForIndex(read *indexRead, maxBytes int, budget *cpuBudget) (scanned, error) {
	span := read.span
	if span.filter != nil {
		span.budget = budget
	}
	slice, aborted, err := e.Log.Read(span.from, span.to, maxBytes, span.committed)
	if err != nil {
		return scanned{}, err
	}
	defer slice.Release()
	if slice.Bytes > pooledFrom {
		span.buffer = e.Turns.buffers.Get(int(slice.Bytes))[:0]
	}
	return e.scan(&slice, aborted, span)
}

// pooledFrom is the size above which the memory of an indexRead is reused. Otherwise the heap would
// grow while a backlog is indexed.
const pooledFrom = 2 * firstReadBytes

// recycle returns the memory of an indexRead to the pool. The caller must not use it afterwards.
func (e *Engine) recycle(found *scanned) {
	if len(found.data) > pooledFrom {
		e.Turns.buffers.Put(found.data)
	}
}

// feed gives the index the records of an indexRead. It returns false if it has fed none. The caller
// holds e.mu, and s is up to date.
func (e *Engine) feed(s *sharePartition, read *indexRead, found *scanned) bool {
	if s.index != read.index || e.term != read.term || len(found.batches) == 0 {
		return false
	}
	e.proposePassed(s, s.index.Feed(read.need, found.batches, e.Now().UnixMilli()))
	e.noteUrgent(s)
	return true
}

// PassUnwanted lets the groups look at the records that have arrived, although nobody may fetch. A
// group with a filter passes the records that it does not want, up to the first one that it wants.
// Otherwise a queue would keep them until a member fetches. The other groups index them in the
// background, so that a fetch need not. Call it now and then on the leader of a queue.
func (e *Engine) PassUnwanted() {
	budget := &cpuBudget{left: housekeepingBudget}
	for _, group := range e.replicated.ids() {
		e.mu.Lock()
		s, err := e.update(group)
		filtered := err == nil && s.filter != nil
		if err == nil && !filtered {
			e.noteUrgent(s)
			e.proposeHighFrom(s)
			e.indexLater(s, indexScope{})
		}
		e.mu.Unlock()
		if filtered {
			e.indexNow(group, indexScope{firstWanted: true}, budget)
		}
	}
}

// proposeHighFrom replicates from where on a new leader has to look for records with high priority.
// The caller holds e.mu.
func (e *Engine) proposeHighFrom(s *sharePartition) {
	if rules := s.index.Rules(); !rules.Priorities || rules.Filtered {
		return
	}
	// An uncommitted record may be replaced by one with high priority.
	from := max(min(s.index.HighFrom(), e.Log.HighWatermark()), s.leader.Start(), 1)
	if s.leader.Start() < e.ttls.end() {
		from = max(s.leader.Start(), 1) // a new leader has to find the records with a time to live
	}
	if stored := s.leader.HighFrom(); from < stored || from >= stored+highFromStep {
		e.propose(s, s.leader.SetHighFrom(from))
	}
}

// pruneIndex frees the memory of s that no decision frees. The caller holds e.mu.
func (e *Engine) pruneIndex(s *sharePartition) {
	now := e.Now().UnixMilli()
	e.proposeAll(s, func() share.Change { return s.leader.ForgetCharges(now) })
	s.index.Prune(now)
}

// indexNow indexes records of a group within a scope. It does nothing while a fetch of the group or
// the background reads. When the budget is spent, the work continues in the background.
func (e *Engine) indexNow(group string, scope indexScope, budget *cpuBudget) {
	s, read := e.indexReadOf(group, scope)
	if read.index == nil || e.isIndexing(s) {
		return
	}
	scope.index = read.index
	for bytes, more := 0, budget.renew(); more && !budget.spent && bytes < maxIndexBytes; {
		var n int
		n, more = e.indexPiece(group, scope, budget)
		bytes += n
	}
	if !budget.spent && budget.left > 0 {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if s, err := e.update(group); err == nil {
		e.indexLater(s, scope)
	}
}

// indexBelow is indexNow for the records below an offset. Unless always is set, it reads only for a
// group with a filter, which has to tell them from unwanted ones.
func (e *Engine) indexBelow(group string, below log.Offset, always bool, budget *cpuBudget) {
	e.mu.Lock()
	s, err := e.update(group)
	filtered := err == nil && s.filter != nil
	e.mu.Unlock()
	if filtered || always {
		e.indexNow(group, indexScope{below: below}, budget)
	}
}

func (e *Engine) isIndexing(s *sharePartition) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return s.indexing
}

// indexReadOf locks e.mu and calls nextIndexRead, for work that no fetch waits for.
func (e *Engine) indexReadOf(group string, scope indexScope) (*sharePartition, indexRead) {
	e.mu.Lock()
	defer e.mu.Unlock()
	s, err := e.update(group)
	if err != nil || s.config.Verdict.Dormant {
		return nil, indexRead{}
	}
	return s, e.nextIndexRead(s, scope, e.Log.ReadableEnd(s.config.ReadCommitted))
}

// indexPiece reads one piece for the index of a group. It returns its size, and false if there is
// nothing more to do.
func (e *Engine) indexPiece(group string, scope indexScope, budget *cpuBudget) (bytes int, more bool) {
	s, read := e.indexReadOf(group, scope)
	if read.index == nil {
		return 0, false
	}
	if budget.done != nil {
		s.acquiring.Lock() // the fetch that reads may rely on this work in the background
	} else if !s.acquiring.TryLock() {
		return 0, false
	}
	defer s.acquiring.Unlock()
	again, read := e.indexReadOf(group, scope) // a fetch may have read these records meanwhile
	if again != s || read.index == nil {
		return 0, false
	}
	found, err := e.readForIndex(&read, maxReadBytes, budget)
	defer e.recycle(&found)
	if err != nil || e.life.Err() != nil {
		return 0, false
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if again, err := e.update(group); err != nil || again != s || !e.feed(s, &read, &found) {
		return 0, false
	}
	if !s.refused() && s.index.Open(e.Now().UnixMilli()) > 0 {
		e.wakeNextFetch(s) // it need not wait for the further pieces
	}
	return len(found.data), true
}

// indexLater is indexNow in the background, unless that runs for the group already or there is nothing
// to read. The goroutine ends when the scope is indexed, or with the replica. The caller holds
// e.mu.
func (e *Engine) indexLater(s *sharePartition, scope indexScope) {
	if s.indexing || e.life.Err() != nil ||
		e.nextIndexRead(s, scope, e.Log.ReadableEnd(s.config.ReadCommitted)).index == nil {
		return
	}
	s.indexing, scope.index = true, s.index
	filtered := s.filter != nil
	e.background.Go(func() {
		fed := e.indexThrottled(s.group, scope, filtered)
		e.mu.Lock()
		defer e.mu.Unlock()
		if s.indexing, s.behind = false, false; !fed {
			return
		}
		if now, err := e.update(s.group); err == nil && now == s && s.index == scope.index {
			e.proposeHighFrom(s)
			e.wakeNextFetch(s)
		}
	})
}

// indexThrottled calls indexPiece once in each time slice, until nothing is left or the replica
// closes. It returns false if it has fed no records.
func (e *Engine) indexThrottled(group string, scope indexScope, filtered bool) (fed bool) {
	var budget cpuBudget
	step := func(long bool) (more bool) {
		budget = cpuBudget{left: timeSlice, done: e.life.Done(), long: long}
		_, more = e.indexPiece(group, scope, &budget)
		fed = fed || more
		return more
	}
	cpu := &e.Turns.unfiltered
	if filtered {
		cpu = &e.Turns.usual
	}
	for more := true; more; {
		err := cpu.Run(e.life, 0, func() bool { return step(false) })
		if err != nil || !budget.spent || budget.compared {
			break
		}
		if err := e.Turns.long.Run(e.life, 0, func() bool { more = step(true); return false }); err != nil {
			break
		}
	}
	return fed
}
