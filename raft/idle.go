package raft

import "sync/atomic"

// restingPlace is where the leader of an idle group waits with followers that have everything.
// Otherwise the library would ask every Timing.Commit whether there is news for them. With
// thousands of idle groups, these timers and questions would be the main cost.
type restingPlace struct {
	stored atomic.Uint64 // the last entry that was given to this replica's log
	// restless is set during a leadership transfer. The library then waits for an append to return,
	// even if the follower has everything.
	restless atomic.Bool
	awake    atomic.Pointer[chan struct{}] // closed when there may be news; nil: nobody rests
}

// news returns a channel that the next wake closes. Call it before the decision to rest, so that no
// wake is missed.
func (p *restingPlace) news() <-chan struct{} {
	for {
		if awake := p.awake.Load(); awake != nil {
			return *awake
		}
		p.awake.CompareAndSwap(nil, new(make(chan struct{})))
	}
}

// rest waits until there may be news for a follower that has everything up to an entry, and knows
// that it is committed.
func (p *restingPlace) rest(news <-chan struct{}, index uint64, s *session, closed <-chan struct{}) {
	if p.stored.Load() > index || p.restless.Load() {
		return // wake may have been called before
	}
	select {
	case <-news:
	case <-s.done: // the follower may have restarted, and then has to learn the commit index again
	case <-closed:
	}
}

// storing notes that entries up to an index are about to be stored.
func (p *restingPlace) storing(index uint64) {
	p.stored.Store(index)
	p.wake()
}

// keepAwake ends all waits and allows no new ones, until the caller calls the result.
func (p *restingPlace) keepAwake() (end func()) {
	p.restless.Store(true)
	p.wake()
	return func() { p.restless.Store(false) }
}

// wake ends all waits.
func (p *restingPlace) wake() {
	if p.awake.Load() == nil {
		return
	}
	if awake := p.awake.Swap(nil); awake != nil {
		close(*awake)
	}
}
