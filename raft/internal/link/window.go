package link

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
	// slotTimeout is how long an append counts as in flight, so that one that hangs blocks no others.
	slotTimeout = 100 * time.Millisecond
)

// Window limits the large appends that are in flight to one node. Without it they would
// fill the queues of its disk and processor, and the small appends of quiet partitions would wait
// behind them. Entries accumulate while an append waits here, so later appends are fewer.
//
// As in TCP Vegas, the window grows while round trips stay short. So distance and slow fsyncs
// do not limit it, because the shortest round trip includes them. The zero value is ready.
type Window struct {
	Shortest ShortestTrip // of the appends of any size that the node has fsynced

	mu       sync.Mutex // guards the fields below
	inFlight int
	extra    int // by how much the window exceeds its least size
	waiting  []chan struct{}
}

// leastWindow lets large appends use half of the cores, if the other node is like this one.
func leastWindow() int { return max(runtime.GOMAXPROCS(0)/2, 1) }

// Acquire waits until the window has room, or for a timeout. The caller must call release when
// its append has ended.
func (w *Window) Acquire(timeout time.Duration) (release func(), waited bool) {
	waited = w.enter(timeout)
	began, expiry := time.Now(), time.AfterFunc(slotTimeout, func() { w.leave(slotTimeout) })
	return func() {
		if expiry.Stop() {
			w.leave(time.Since(began))
		}
	}, waited
}

func (w *Window) enter(timeout time.Duration) (waited bool) {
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
func (w *Window) leave(trip time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	least := leastWindow()
	switch base := w.Shortest.Get(); {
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
