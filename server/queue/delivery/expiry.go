package delivery

import (
	"math"
	"slices"

	"balsa/log"
	"balsa/raft"
	"balsa/server/queue/share"
)

// expiry is the leader's knowledge of the records of a queue that are older than retention.ms. The
// time to live of a record begins when it becomes available, so delayed records may be older.
type expiry struct {
	term    raft.Leadership // in which the other fields were read
	next    log.Offset      // all records below it were read
	delayed []share.Record  // below next and not expired, in ascending order, but not those of long
	long    *longDelayed    // below next; nil: none
}

// longDelayed stands for records that are delayed for so long that there may be millions. The
// windows of the groups keep them from expiring, and they are read again before the first is due.
type longDelayed struct {
	first log.Offset
	due   int64 // of the earliest, in ms since 1970
}

const (
	// maxDelayedExpiry bounds expiry.delayed. At the limit, later records expire only after some of
	// these have.
	maxDelayedExpiry = 100_000
	// longDelay is the least remaining delay that counts as long. Such records are read again when
	// half of it is left.
	longDelay = 2 * maxLock
	// maxExpiryReads bounds the reads in one call of Expire, each of maxReadBytes, because the
	// other queues of the node wait.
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
// So later calls return higher offsets. Expire does not wait for a group with Verdict.Expires.
// Only one goroutine may call it.
func (e *Engine) Expire(a ExpireArgs) log.Offset {
	term, err := e.Log.Leadership()
	if err != nil {
		return 0
	}
	p := expiring{excess: a.Excess, to: a.Excess, firstLong: math.MaxInt64}
	if a.Old > 0 {
		p.to = max(p.to, e.scanExpiry(term, a))
		if p.delayed = e.expiry.delayed; e.expiry.long != nil {
			p.firstLong = max(e.expiry.long.first, a.Excess)
		}
	}
	if p.to <= e.Log.LogStart() {
		return 0
	}
	groups := slices.DeleteFunc(e.replicated.ids(), func(group string) bool { return e.rightsOf(group).Expires })
	budget := &cpuBudget{left: housekeepingBudget}
	for _, group := range groups {
		e.giveUp(group, &p, budget)
	}
	to, starts := p.to, e.replicated.starts()
	if len(groups) == 0 || len(groups) < len(starts) { // for a later group, or for one that was left out above
		if to = min(to, p.firstLong); len(p.delayed) > 0 {
			to = min(to, p.delayed[0].Offset)
		}
	}
	for group, start := range starts {
		if !e.rightsOf(group).Expires {
			to = min(to, start) // the group has written all dead letters below its start
		}
	}
	return to
}

// scanExpiry updates e.expiry for the records from a.Excess up to a.Old. It returns the offset up
// to which all records were read. That may be less than a.Old if there is much to read, or if a
// read fails: the next call continues there.
func (e *Engine) scanExpiry(term raft.Leadership, a ExpireArgs) log.Offset {
	x := &e.expiry
	if x.term != term {
		*x = expiry{term: term}
	}
	now := e.Now()
	if x.long != nil && x.long.due <= now.Add(longDelay/2).UnixMilli() {
		x.next, x.long = x.long.first, nil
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
			x.add(r, a.Oldest, now.Add(longDelay).UnixMilli())
		}
		x.next = p.next
	}
	return min(a.Old, x.next)
}

// add notes a record if it is delayed and has not expired.
func (x *expiry) add(r share.Record, oldest, long int64) {
	switch {
	case r.DeliverAt > long && x.long == nil:
		x.long = &longDelayed{r.Offset, r.DeliverAt}
	case r.DeliverAt > long:
		x.long.due = min(x.long.due, r.DeliverAt)
	case r.DeliverAt > 0 && r.DeliverAt >= oldest:
		x.delayed = append(x.delayed, r)
	}
}

// expiring says which records the groups give up: all below excess, and those below to that are neither
// long-delayed nor in delayed.
type expiring struct {
	excess, to log.Offset
	delayed    []share.Record
	firstLong  log.Offset
}

// giveUp makes a group give up the expiring records.
func (e *Engine) giveUp(group string, p *expiring, budget *cpuBudget) {
	e.indexBelow(group, p.to, p.firstLong < p.to, budget)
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
	to = min(to, max(s.index.Fed(), p.firstLong))            // only the index puts long-delayed records into the window
	e.proposeAll(s, func() share.Change { return s.leader.ExpireBelow(min(to, p.excess), s.policy) })
	e.proposeAll(s, func() share.Change { return s.leader.ExpireDueBelow(to, s.policy, p.delayed) })
	e.wakeNextFetch(s) // later records of a key may be free
}
