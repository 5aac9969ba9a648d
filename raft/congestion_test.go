package raft

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log/batch"
	"balsa/raft/internal/link"
)

// meanInFlight lets many partitions send large appends through a window. trip returns the time that
// an append takes if so many are in flight.
func meanInFlight(partitions int, trip func(inFlight int) time.Duration) int {
	const appends = 200
	var w congestionWindow
	var senders sync.WaitGroup
	w.shortest.observe(time.Now(), time.Now().Add(trip(0)))
	sum := 0
	for range partitions {
		senders.Go(func() {
			for range appends {
				release, _ := w.acquire(time.Hour)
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
		var w congestionWindow
		began := time.Now()
		for range leastWindow() + 1 {
			w.acquire(liveWait)
		}
		if took := time.Since(began); took != liveWait {
			t.Errorf("waited for %v", took)
		}
		release, _ := w.acquire(catchUpWait)
		if took := time.Since(began); took > liveWait+slotTimeout {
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

func TestFollowerThatCommitsNeedDoesNotWaitLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newShipping(t)
		g := s.nodes[1].group(0)
		s.delay[3].Store(-1)
		s.commit()
		g.trans.mu.Lock()
		g.trans.followers[3].catchUp.done = false
		g.trans.mu.Unlock()
		if got := g.trans.windowTimeout(3, g.raft.CurrentTerm(), link.SmallFrame); got != catchUpWait {
			t.Errorf("beside a healthy follower it waits for %v", got)
		}
		s.delay[2].Store(-1)
		g.raft.Barrier(0)
		time.Sleep(catchUpWait)
		if got := g.trans.windowTimeout(3, g.raft.CurrentTerm(), link.SmallFrame); got != liveWait {
			t.Errorf("beside a silent follower it waits for %v", got)
		}
	})
}

func TestWindowIsUsedOnlyBesideQuietPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newShipping(t)
		g := s.nodes[1].group(0)
		check := func(what string, want time.Duration) {
			t.Helper()
			if got := g.trans.windowTimeout(2, g.raft.CurrentTerm(), link.SmallFrame); got != want {
				t.Errorf("%s: a large append may wait for %v, want %v", what, got, want)
			}
		}
		s.commit()
		check("after a small append", liveWait)
		time.Sleep(2 * quietFor)
		check("after a pause", 0)
		g.Propose(batch.KindData, batch.Build([][]byte{make([]byte, bulkAppend)}, 1))
		s.commitFor(1)
		check("after small appends to a partition that is written in bulk", 0)
		s.nodes[1].quiet.observer()(1)
		check("after a small append to another partition", liveWait)
	})
}
