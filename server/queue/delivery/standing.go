package delivery

import (
	"time"

	"balsa/log"
	"balsa/raft"
)

// A standing fetch is a WaitingFetch that lasts for many deliveries. It fetches for the consumers to
// which the leader pushes records. Their credit is the number of records that they take at once.
// Records within that credit do not count against the queue's length.

// Waker is woken in place of the channel of a WaitingFetch.
type Waker interface {
	// Wake must neither block nor call the Engine. It returns false if an earlier call is pending.
	Wake() bool
}

// NewStandingFetch returns a standing fetch. A group may have one on each partition.
func NewStandingFetch(w Waker) *WaitingFetch { return &WaitingFetch{minBytes: 1, waker: w} }

// Demand is the state of a standing fetch.
type Demand struct {
	Credit int64
	// Ready says that the fetch can acquire records now. Otherwise only a change of leadership or of
	// the group's state wakes it.
	Ready bool
	// Served says that it has got records since the last call, so other fetches go first.
	Served bool
}

// Supply is the state of a partition for a standing fetch.
type Supply struct {
	Term       raft.Leadership
	StateEpoch int64 // see Records
	Available  int   // an estimate; 0: Acquire would find nothing
}

// Stand registers a standing fetch, or changes its demand. Call it before Acquire, so that the fetch
// misses no record in between, and after it. Errors are those of Acquire.
func (e *Engine) Stand(f *WaitingFetch, group string, d Demand) (Supply, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if s := e.partitions[group]; s != nil {
		e.setCredit(s, d.Credit) // first, because update gives up the records beyond it
	}
	s, err := e.update(group)
	if err != nil {
		return Supply{}, err
	}
	e.setCredit(s, d.Credit)
	now := e.Now()
	e.waiting.stand(f, group, s.config.ReadCommitted, d, now)
	supply := Supply{Term: e.term, StateEpoch: s.epoch}
	if d.Ready && e.hasRecords(s) {
		supply.Available = max(s.available(e.Log.ReadableEnd(s.config.ReadCommitted), now.UnixMilli()), 1)
	}
	if others := !d.Ready || d.Served && e.waiting.count(group) > 1; others && e.hasRecords(s) {
		e.waiting.onLeft(group)
	}
	return supply, nil
}

// setCredit notes the credit of the standing fetch. The caller holds e.mu.
func (e *Engine) setCredit(s *sharePartition, credit int64) {
	if s.credit == 0 {
		s.creditFrom = e.Log.ReadableEnd(false)
	}
	s.credit = credit
}

// promised returns the offsets from first up to end that have arrived for the standing fetch's credit, and
// that it has not acquired yet. The caller holds Engine.mu.
func (s *sharePartition) promised() (first, end log.Offset) {
	return max(s.creditFrom, s.leader.End()), s.leader.End() + log.Offset(s.usableCredit())
}

// Leave ends Stand.
func (e *Engine) Leave(f *WaitingFetch, group string) {
	e.mu.Lock()
	if s := e.partitions[group]; s != nil {
		s.credit = 0
	}
	e.mu.Unlock()
	e.waiting.leave(f)
	e.Unwatch(f, group, true)
}

// Collect ends the offer of a standing fetch. It returns the records that were handed over, or nil.
func (f *WaitingFetch) Collect() (handed *Delivery) {
	o := &f.offer
	o.mu.Lock()
	defer o.mu.Unlock()
	handed, o.handed, o.open = o.handed, nil, false
	return handed
}

// usableCredit returns how many of the waiting records the standing fetch is about to acquire. The
// caller holds Engine.mu.
func (s *sharePartition) usableCredit() int64 {
	if s.credit == 0 || s.config.Paused || s.policy.Ordered || s.config.Limits != nil {
		return 0
	}
	return max(min(s.credit, int64(s.policy.MaxLocks)-s.leader.Counts().Acquired), 0)
}

// spendCredit lowers the credit until the next Stand. The caller holds Engine.mu.
func (s *sharePartition) spendCredit(records int) { s.credit = max(s.credit-int64(records), 0) }

func (w *waitingFetches) stand(f *WaitingFetch, group string, committed bool, d Demand, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.standing == nil {
		w.standing = map[*WaitingFetch]string{}
	}
	w.standing[f] = group
	if d.Served {
		f.idleSince = now
	}
	if g := w.groups[group]; d.Ready && g != nil && len(g.fetches) == 1 && g.fetches[0] == f {
		g.committed = committed
		return
	}
	w.removeLocked(group, f)
	if d.Ready {
		w.addLocked(group, committed, f)
	}
}

func (w *waitingFetches) leave(f *WaitingFetch) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.standing, f)
}
