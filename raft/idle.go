package raft

import "sync/atomic"

// quiescence suspends the replication of an idle group to followers that have everything.
// Otherwise the library would ask every Timing.Commit whether there is news for them. With
// thousands of idle groups, these timers and checks would be the main cost.
type quiescence struct {
	stored atomic.Uint64 // the last entry that was given to this replica's log
	// disabled is set during a leadership transfer. The library then waits for an append to return,
	// even if the follower has everything.
	disabled atomic.Bool
	signal
}

// signal wakes the goroutines that wait for news. It costs nothing while none waits.
type signal struct {
	awake atomic.Pointer[chan struct{}] // closed when there may be news; nil: nobody waits
}

// news returns a channel that the next wake closes. Call it before the decision to wait, so that no
// wake is missed.
func (q *signal) news() <-chan struct{} {
	for {
		if awake := q.awake.Load(); awake != nil {
			return *awake
		}
		q.awake.CompareAndSwap(nil, new(make(chan struct{})))
	}
}

// wait waits until there may be news for a follower that has everything up to an entry, and knows
// that it is committed.
func (q *quiescence) wait(news <-chan struct{}, index uint64, s *session, closed <-chan struct{}) {
	if q.stored.Load() > index || q.disabled.Load() {
		return // wake may have been called before
	}
	select {
	case <-news:
	case <-s.done: // the follower may have restarted, and then has to learn the commit index again
	case <-closed:
	}
}

// storing notes that entries up to an index are about to be stored.
func (q *quiescence) storing(index uint64) {
	q.stored.Store(index)
	q.wake()
}

// keepAwake ends all waits and allows no new ones, until the caller calls the result.
func (q *quiescence) keepAwake() (end func()) {
	q.disabled.Store(true)
	q.wake()
	return func() { q.disabled.Store(false) }
}

// wake ends all waits.
func (q *signal) wake() {
	if q.awake.Load() == nil {
		return
	}
	if awake := q.awake.Swap(nil); awake != nil {
		close(*awake)
	}
}
