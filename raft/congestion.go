package raft

import (
	"runtime"
	"slices"
	"sync"
	"time"
)

const (
	// congestedTrip is the multiple of the shortest round trip from which an append was queued for
	// most of its time. More appends in flight would then add only delay.
	congestedTrip = 3
	// shortestFor is how long the shortest round trip is remembered at least.
	shortestFor = time.Minute
	// slotTimeout is how long an append counts as in flight, so that one that hangs blocks no others.
	slotTimeout = 100 * time.Millisecond
	// An append waits for the window for liveWait at most. It may wait for catchUpWait if its follower
	// is catching up, and no commit needs that follower.
	liveWait    = 25 * time.Millisecond
	catchUpWait = 500 * time.Millisecond
)

// congestionWindow limits the large appends that are in flight to one node. Without it they would
// fill the queues of its disk and processor, and the small appends of quiet partitions would wait
// behind them. An append that waits here takes later entries along, so less work remains.
//
// As in TCP Vegas, the window grows while round trips stay short. So distance and slow fsyncs
// do not limit it, because the shortest round trip includes them. The zero value is ready.
type congestionWindow struct {
	mu       sync.Mutex
	inFlight int
	extra    int // by how much the window exceeds its least size
	waiting  []chan struct{}

	shortest time.Duration // of the round trips since rotated; 0: there was none
	before   time.Duration // the same for the interval before
	rotated  time.Time
}

// leastWindow lets large appends use half of the cores, if the other node is like this one.
func leastWindow() int { return max(runtime.GOMAXPROCS(0)/2, 1) }

// acquire waits until the window has room, or for a timeout. The caller must call release when
// its append has ended.
func (w *congestionWindow) acquire(timeout time.Duration) (release func(), waited bool) {
	waited = w.enter(timeout)
	began, expiry := time.Now(), time.AfterFunc(slotTimeout, func() { w.leave(slotTimeout) })
	return func() {
		if expiry.Stop() {
			w.leave(time.Since(began))
		}
	}, waited
}

func (w *congestionWindow) enter(timeout time.Duration) (waited bool) {
	w.mu.Lock()
	if w.inFlight < leastWindow()+w.extra {
		w.inFlight++
		w.mu.Unlock()
		return false
	}
	admitted := make(chan struct{})
	w.waiting = append(w.waiting, admitted)
	w.mu.Unlock()
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case <-admitted:
	case <-timer.C:
		w.mu.Lock()
		defer w.mu.Unlock()
		if i := slices.Index(w.waiting, admitted); i >= 0 {
			w.waiting = slices.Delete(w.waiting, i, i+1)
			w.inFlight++
		}
	}
	return true
}

// leave frees the slot of an append, and adapts the window to its round trip.
func (w *congestionWindow) leave(trip time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	least := leastWindow()
	switch base := shorter(w.shortest, w.before); {
	case base > 0 && trip > congestedTrip*base:
		w.extra = max(w.extra-1, 0)
	case w.inFlight >= least+w.extra:
		w.extra++
	}
	for w.inFlight--; len(w.waiting) > 0 && w.inFlight < least+w.extra; w.inFlight++ {
		close(w.waiting[0])
		w.waiting = w.waiting[1:]
	}
}

// observe notes the round trip of an append of any size that the node has fsynced.
func (w *congestionWindow) observe(sent, answered time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if answered.Sub(w.rotated) > shortestFor {
		w.shortest, w.before, w.rotated = 0, w.shortest, answered
	}
	w.shortest = shorter(w.shortest, answered.Sub(sent))
}

// shorter returns the shorter of two times, of which 0 means none.
func shorter(a, b time.Duration) time.Duration {
	if a == 0 || b == 0 {
		return a + b
	}
	return min(a, b)
}

// windowTimeout returns how long an append to node may wait for the window. 0 means that the append
// bypasses the window.
func (t *groupTransport) windowTimeout(node NodeID, term uint64, bytes int64) time.Duration {
	if bytes < smallFrame {
		return 0
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	keepsUp := func(_ NodeID, f *followerState) bool {
		return f.prevIndex >= t.lastIndex() || time.Since(f.ackedAt) < catchUpWait
	}
	switch {
	case !t.followers[node].follows(term) && t.hasMajority(term, keepsUp):
		return catchUpWait
	case t.host.quiet.recent():
		return liveWait
	default:
		return 0
	}
}
