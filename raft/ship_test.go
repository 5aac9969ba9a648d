package raft

import (
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/timers"
	"balsa/log/batch"
	"balsa/raft/internal/link"
)

// shipping is a group that node 1 leads. It counts and delays the appends to each node.
type shipping struct {
	*fleet
	appends [4]atomic.Int64
	delay   [4]atomic.Int64 // in ns; negative: the appends are lost
}

// newShipping returns a group whose leader is busy if it commits without a pause. Node 3 is its slower
// follower. trip is the time of an append to node 2.
func newShipping(t *testing.T) (s *shipping, trip time.Duration) {
	t.Helper()
	s, trip = &shipping{fleet: idleGroup(t)}, time.Second/time.Duration(2*busyAppends*runtime.GOMAXPROCS(0))
	s.delay[2].Store(int64(trip))
	s.delay[3].Store(int64(trip * 3 / 2))
	s.loseRequests(func(r lostRequest) bool {
		if r.Type != link.FrameAppend {
			return false
		}
		s.appends[r.to].Add(1)
		delay := time.Duration(s.delay[r.to].Load())
		timers.Sleep(t.Context(), delay)
		return delay < 0
	})
	return s, trip
}

// commit commits one entry, and returns how long that took.
func (s *shipping) commit() time.Duration {
	s.t.Helper()
	began := time.Now()
	proposal := s.nodes[1].group(0).Propose(batch.KindData, batch.Build([][]byte{{1}}, 1))
	if err := proposal.Wait(s.t.Context()); err != nil {
		s.t.Fatal(err)
	}
	return time.Since(began)
}

// commitFor commits entries for some periods, and returns the time of the slowest.
func (s *shipping) commitFor(periods int) (slowest time.Duration) {
	s.t.Helper()
	s.appends[2].Store(0)
	s.appends[3].Store(0)
	for began := time.Now(); time.Since(began) < time.Duration(periods)*deferralPeriod; {
		slowest = max(slowest, s.commit())
	}
	return slowest
}

func (s *shipping) checkReplicated() {
	s.t.Helper()
	if got, want := s.nodes[3].logs[0].DurableIndex(), s.nodes[1].logs[0].LastIndex(); got != want {
		s.t.Errorf("node 3 has %d of %d entries", got, want)
	}
}

func TestSpareFollowerGetsFewAppendsWhileTheLeaderIsBusy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, trip := newShipping(t)
		s.commitFor(2)
		if slowest := s.commitFor(4); slowest > trip {
			t.Errorf("a commit took %v, want %v", slowest, trip)
		}
		if needed, spare := s.appends[2].Load(), s.appends[3].Load(); spare > needed/10 {
			t.Errorf("the spare follower got %d appends, and the other %d", spare, needed)
		}
		time.Sleep(deferralPeriod + 10*trip)
		s.checkReplicated()

		time.Sleep(2 * deferralPeriod)
		s.commit()
		time.Sleep(trip)
		s.checkReplicated()
	})
}

func TestRareAppendsAreNotDeferred(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, trip := newShipping(t)
		others := &s.nodes[1].deferral
		go timers.Every(t.Context(), trip, func() {
			others.observe(2, 0, time.Now().Add(-trip), time.Now())
			others.observe(3, 0, time.Now().Add(-2*trip), time.Now())
		})
		for range 3 {
			time.Sleep(deferralPeriod * 7 / 3)
			s.commit()
			time.Sleep(trip)
			s.checkReplicated()
		}
	})
}

// Only this group's replica on node 2 hangs. The node answers other groups as fast as before.
func TestSpareFollowerTakesOverFromOneThatHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, trip := newShipping(t)
		others := &s.nodes[1].deferral
		go timers.Every(t.Context(), trip, func() { others.observe(2, 0, time.Now().Add(-trip), time.Now()) })
		s.commitFor(3)
		s.delay[2].Store(-1)
		if slowest := s.commitFor(2); slowest > deferralPeriod+10*trip {
			t.Errorf("a first commit took %v", slowest)
		}
		if slowest := s.commitFor(4); slowest > 2*trip {
			t.Errorf("a later commit took %v", slowest)
		}
	})
}

func TestFollowerCatchesUpInFewAppends(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const requests = 3
		s, _ := newShipping(t)
		s.delay[2].Store(0)
		s.pipes.isolate(3, true)
		for range requests * mostAppendEntries {
			s.commit()
		}
		s.pipes.isolate(3, false)
		time.Sleep(time.Second)
		s.checkReplicated()
		if n := s.appends[3].Load(); n > requests+2 {
			t.Errorf("it took %d appends", n)
		}
	})
}

func TestExtent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newShipping(t)
		g := s.nodes[1].group(0)
		s.commit()
		term, last := g.raft.CurrentTerm(), g.raft.LastIndex()
		check := func(what string, node NodeID, term, want uint64) {
			t.Helper()
			c := chunk{header: appendHeader{term: term}, entries: []*hraft.Log{{Index: 1}}}
			if got := g.trans.extent(&c, node); got != want {
				t.Errorf("%s: the chunk may reach entry %d, want %d", what, got, want)
			}
		}
		check("a member", 3, term, last)
		check("no member", 4, term, 1)
		check("an earlier term", 3, term-1, 1)
		g.trans.remember(3, nil, &hraft.AppendEntriesRequest{Term: term}, &hraft.AppendEntriesResponse{}, time.Now())
		check("after a refusal", 3, term, 1)
		s.delay[2].Store(-1)
		g.raft.RemoveServer("3", 0, 0)
		time.Sleep(time.Millisecond)
		check("a removal that is not committed", 2, term, 1)
	})
}
