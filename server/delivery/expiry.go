package delivery

import (
	"math"
	"slices"

	"balsa/log"
	"balsa/raft"
	"balsa/server/share"
)

// expiry is the leader's knowledge of the records of a queue that are older than retention.ms. The
// time to live of a record begins when it becomes available, so delayed records may be older.
type expiry struct {
	term    raft.Leadership // in which the other fields were read
	next    log.Offset      // all records below it were read
	delayed []share.Record  // delayed records below next that have not expired, in ascending order, but no far ones
	far     *farRecords     // below next; nil: none
}

// farRecords are delayed for so long that there may be millions. The windows of the groups keep them
// from expiring, and they are read again before the first is due.
type farRecords struct {
	first log.Offset
	due   int64 // of the earliest, in ms since 1970
}

const (
	// maxDelayedExpiry bounds expiry.delayed. At the limit, later records expire only after some of
	// these have.
	maxDelayedExpiry = 100_000
	// farFrom is the remaining delay from which a record is far. Far records are read again when half of
	// it is left.
	farFrom = 2 * maxLock
	// maxExpiryReads bounds the reads in one call of Expire, each of maxReadBytes, because the
	// queues of a node take turns.
	maxExpiryReads = 256
)

// ExpireArgs says which records of a queue are too old.
type ExpireArgs struct {
	Excess log.Offset // the records below it exceed retention.bytes
	Old    log.Offset // the records below it were received before Oldest; 0: none
	Oldest int64      // retention.ms ago, in ms since 1970
}

// Expire makes all share groups give up the records of a queue that are below Excess, or that have
// been available since before Oldest. It returns the offset below which the partition can delete
// records. A group first writes its dead letters, and its members keep the records that they hold.
// So later calls return higher offsets. Expire does not wait for a group whose verdict says so.
// Only one goroutine may call it.
func (e *Engine) Expire(a ExpireArgs) log.Offset {
	term, err := e.Log.Leadership()
	if err != nil {
		return 0
	}
	p := expiring{excess: a.Excess, to: a.Excess, firstFar: math.MaxInt64}
	if a.Old > 0 {
		p.to = max(p.to, e.learnDelays(term, a))
		if p.delayed = e.expiry.delayed; e.expiry.far != nil {
			p.firstFar = max(e.expiry.far.first, a.Excess)
		}
	}
	if p.to <= e.Log.LogStart() {
		return 0
	}
	groups := slices.DeleteFunc(e.replicated.ids(), func(group string) bool { return e.verdict(group).Expires })
	x := &effort{left: choreEffort}
	for _, group := range groups {
		e.giveUp(group, &p, x)
	}
	to, starts := p.to, e.replicated.starts()
	if len(groups) == 0 || len(groups) < len(starts) { // for a later group, or for one that was left out above
		if to = min(to, p.firstFar); len(p.delayed) > 0 {
			to = min(to, p.delayed[0].Offset)
		}
	}
	for group, start := range starts {
		if !e.verdict(group).Expires {
			to = min(to, start) // the group has written all dead letters below its start
		}
	}
	return to
}

// learnDelays updates e.expiry for the records from a.Excess up to a.Old. It returns the offset up
// to which all records were read. That may be less than a.Old if there is much to read, or if a
// read fails: the next call continues there.
func (e *Engine) learnDelays(term raft.Leadership, a ExpireArgs) log.Offset {
	x := &e.expiry
	if x.term != term {
		*x = expiry{term: term}
	}
	now := e.Now()
	if x.far != nil && x.far.due <= now.Add(farFrom/2).UnixMilli() {
		x.next, x.far = x.far.first, nil
		x.delayed = slices.DeleteFunc(x.delayed, func(r share.Record) bool { return r.Offset >= x.next })
	}
	x.next = max(x.next, a.Excess)
	x.delayed = slices.DeleteFunc(x.delayed, func(r share.Record) bool { return r.Offset < a.Excess || r.DeliverAt < a.Oldest })
	for n := 0; n < maxExpiryReads && x.next < a.Old && len(x.delayed) < maxDelayedExpiry; n++ {
		p, err := e.readPiece(e.findDelays(readSpan{from: x.next, to: a.Old}), a.Old)
		if err != nil {
			break
		}
		for _, r := range p.records {
			x.add(r, a.Oldest, now.Add(farFrom).UnixMilli())
		}
		x.next = p.next
	}
	return min(a.Old, x.next)
}

// add notes a record if it is delayed and has not expired.
func (x *expiry) add(r share.Record, oldest, far int64) {
	switch {
	case r.DeliverAt > far && x.far == nil:
		x.far = &farRecords{r.Offset, r.DeliverAt}
	case r.DeliverAt > far:
		x.far.due = min(x.far.due, r.DeliverAt)
	case r.DeliverAt > 0 && r.DeliverAt >= oldest:
		x.delayed = append(x.delayed, r)
	}
}

// expiring says which records the groups give up: all below excess, and those below to that are neither
// far nor in delayed.
type expiring struct {
	excess, to log.Offset
	delayed    []share.Record
	firstFar   log.Offset
}

// giveUp makes a group give up the expiring records.
func (e *Engine) giveUp(group string, p *expiring, x *effort) {
	e.indexBelow(group, p.to, p.firstFar < p.to, x)
	e.mu.Lock()
	defer e.mu.Unlock()
	s, err := e.update(group)
	if err != nil {
		return
	}
	to := min(p.to, e.Log.ReadableEnd(s.config.ReadCommitted)) // an open transaction may abort, and then needs no dead letters
	if s.filter != nil {
		to = min(to, s.index.Fed()) // unwanted records need none either
	}
	e.proposePassed(s, s.index.Pass(min(to, s.index.Fed()))) // nor do gaps
	to = min(to, max(s.index.Fed(), p.firstFar))             // only the index puts far records into the window
	e.proposeAll(s, func() share.Change { return s.leader.ExpireBelow(min(to, p.excess), s.policy) })
	e.proposeAll(s, func() share.Change { return s.leader.ExpireDueBelow(to, s.policy, p.delayed) })
	e.wakeNextFetch(s) // later records of a key may be free
}
