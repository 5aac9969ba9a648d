package link

import (
	"sync"
	"sync/atomic"
	"time"
)

// shortestFor is how long the shortest round trip is remembered at least.
const shortestFor = time.Minute

// ShortestTrip is the shortest of the recent round trips of one kind. That one has waited in no queue.
// The zero value is ready, and safe for concurrent use.
type ShortestTrip struct {
	shortest atomic.Int64

	mu      sync.Mutex    // guards the fields below
	current time.Duration // the shortest since rotated; 0: there was none
	before  time.Duration // the same for the interval before
	rotated time.Time
}

// Observe notes a round trip.
func (s *ShortestTrip) Observe(sent, answered time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if answered.Sub(s.rotated) > shortestFor {
		s.current, s.before, s.rotated = 0, s.current, answered
	}
	s.current = shorter(s.current, answered.Sub(sent))
	s.shortest.Store(int64(shorter(s.current, s.before)))
}

// Get returns 0 if there was no round trip.
func (s *ShortestTrip) Get() time.Duration { return time.Duration(s.shortest.Load()) }

// shorter returns the shorter of two times, of which 0 means none.
func shorter(a, b time.Duration) time.Duration {
	if a == 0 || b == 0 {
		return a + b
	}
	return min(a, b)
}
