package delivery

import (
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
	delayed []share.Record  // delayed records below next that have not expired, in ascending order
}

const (
	// maxDelayedExpiry bounds expiry.delayed. At the limit, later records expire only after some of
	// these have.
	maxDelayedExpiry = 100_000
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
	to := a.Excess
	var delayed []share.Record
	if a.Old > 0 {
		to = max(to, e.learnDelays(term, a))
		delayed = e.expiry.delayed
	}
	if to <= e.Log.LogStart() {
		return 0
	}
	groups := slices.DeleteFunc(e.replicated.ids(), func(group string) bool { return e.verdict(group).Expires })
	e.giveUpBelow(groups, to, delayed)
	starts := e.replicated.starts()
	if len(delayed) > 0 && (len(groups) == 0 || len(groups) < len(starts)) {
		to = min(to, delayed[0].Offset) // for a later group, or for one that was left out above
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
	x.next = max(x.next, a.Excess)
	x.delayed = slices.DeleteFunc(x.delayed, func(r share.Record) bool { return r.Offset < a.Excess || r.DeliverAt < a.Oldest })
	for n := 0; n < maxExpiryReads && x.next < a.Old && len(x.delayed) < maxDelayedExpiry; n++ {
		p, err := e.readPiece(e.findDelays(readSpan{from: x.next, to: a.Old}), a.Old)
		if err != nil {
			break
		}
		for _, r := range p.records {
			if r.DeliverAt > 0 && r.DeliverAt >= a.Oldest {
				x.delayed = append(x.delayed, r)
			}
		}
		x.next = p.next
	}
	return min(a.Old, x.next)
}

// giveUpBelow makes share groups give up the records below an offset, except delayed ones.
func (e *Engine) giveUpBelow(groups []string, to log.Offset, delayed []share.Record) {
	x := &effort{left: choreEffort}
	for _, group := range groups {
		e.indexFiltered(group, to, x)
		e.mu.Lock()
		if s, err := e.update(group); err == nil {
			readable := min(to, e.Log.ReadableEnd(s.config.ReadCommitted)) // an open transaction may abort, and then needs no dead letters
			if s.filter != nil {
				readable = min(readable, s.index.Fed()) // unwanted records need none either
				e.proposePassed(s, s.index.Pass(readable))
			}
			e.proposeAll(s, func() share.Change { return s.leader.ExpireBelow(readable, s.policy, delayed...) })
			e.wakeNextFetch(s) // later records of a key may be free
		}
		e.mu.Unlock()
	}
}
