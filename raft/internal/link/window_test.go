package link

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// meanInFlight lets many partitions send large appends through a window. trip returns the time that
// an append takes if so many are in flight.
func meanInFlight(partitions int, trip func(inFlight int) time.Duration) int {
	const appends = 200
	var w Window
	var senders sync.WaitGroup
	w.Shortest.Observe(time.Now(), time.Now().Add(trip(0)))
	sum := 0
	for range partitions {
		senders.Go(func() {
			for range appends {
				release, _ := w.Acquire(time.Hour)
				w.mu.Lock()
				took := trip(w.inFlight)
				sum += w.inFlight
				w.mu.Unlock()
				time.Sleep(took)
				release()
			}
		})
	}
	senders.Wait()
	return sum / partitions / appends
}

func TestWindowLimitsOnlyACongestedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		partitions := 20 * leastWindow()
		congested := func(inFlight int) time.Duration { return time.Duration(1+inFlight) * time.Millisecond }
		if n := meanInFlight(partitions, congested); n > leastWindow()+congestedTrip {
			t.Errorf("%d appends wait at a congested node", n)
		}
		distant := func(int) time.Duration { return 50 * time.Millisecond }
		if n := meanInFlight(partitions, distant); n < partitions*3/4 {
			t.Errorf("only %d of %d appends are on their way to a distant node", n, partitions)
		}
	})
}

func TestHangingAppendsDoNotCloseTheWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w Window
		const short, long = slotTimeout / 4, 5 * slotTimeout
		began := time.Now()
		for range leastWindow() + 1 {
			w.Acquire(short)
		}
		if took := time.Since(began); took != short {
			t.Errorf("waited for %v", took)
		}
		release, _ := w.Acquire(long)
		if took := time.Since(began); took > short+slotTimeout {
			t.Errorf("the slots were held for %v", took)
		}
		time.Sleep(2 * slotTimeout)
		release()
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.inFlight != 0 || len(w.waiting) != 0 {
			t.Errorf("%d appends are left in flight, and %d wait", w.inFlight, len(w.waiting))
		}
	})
}
