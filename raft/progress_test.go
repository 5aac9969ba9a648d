package raft

import (
	"testing"
	"testing/synctest"
	"time"

	hraft "github.com/hashicorp/raft"
)

// A leader may be deposed before a follower has caught up, and lead again over the same link. Entries
// that were never committed are gone by then. In an idle group, the follower would be behind for ever.
func TestFollowerOfShorterLogCatchesUp(t *testing.T) {
	link, c := &session{}, catchUp{}
	c.acked(link, 90, 100)
	if c.done {
		t.Error("caught up, although it lacks entries")
	}
	if c.acked(link, 95, 95); !c.done {
		t.Error("behind, although it has all entries")
	}
}

func TestLag(t *testing.T) {
	for name, c := range map[string]struct {
		step   func(second uint64) (match, end uint64)
		inSync bool
	}{
		"idle":                     {func(uint64) (uint64, uint64) { return 5, 5 }, true},
		"always 3000 entries late": {func(s uint64) (uint64, uint64) { return s * 3000, (s + 1) * 3000 }, true},
		"first entry after a rest": {func(s uint64) (uint64, uint64) { return 5, 5 + s/60 }, true},
		"stores nothing":           {func(uint64) (uint64, uint64) { return 5, 6 }, false},
		"half as fast":             {func(s uint64) (uint64, uint64) { return s, 2 * s }, false},
	} {
		var l lag
		now := time.Unix(1e9, 0)
		for second := range uint64(61) {
			now = now.Add(time.Second)
			match, end := c.step(second)
			l.observe(match, end, now)
		}
		if got := now.Sub(l.hadAllOf); (got <= MaxLag) != c.inSync {
			t.Errorf("%s: lags by %v", name, got)
		}
	}
}

func TestFollowerThatStoresNothingIsNotInSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 3, everyAppend, Timing{})
		defer c.stop()
		c.write("a", 3)
		time.Sleep(time.Minute)
		g, f := c.leader().group, c.follower()
		inSync := func() bool { return g.InSync(g.Leadership().Epoch, f.id, f.host.Incarnation(f.id)) }
		f.group.state.store.stopped.Store(true)
		if c.write("b", 1); !inSync() {
			t.Error("behind at once")
		}
		if time.Sleep(MaxLag + time.Second); inSync() || g.KeepsUp(f.id) || g.CaughtUp(f.id) {
			t.Error("in sync, although it stores nothing")
		}
		f.group.state.store.stopped.Store(false)
		if time.Sleep(time.Minute); !inSync() {
			t.Error("behind, although it stores again")
		}
	})
}

// A leader speaks only for its epoch, for the process that has acknowledged, and for voters.
func TestInSyncIsAboutOneProcess(t *testing.T) {
	c := newTestCluster(t, 3, everyAppend)
	c.write("a", 3)
	leader, f := c.leader(), c.follower()
	g, epoch, process := leader.group, leader.group.Leadership().Epoch, f.host.Incarnation(f.id)
	eventually(t, "both are in sync", func() bool {
		return g.InSync(epoch, f.id, process) && g.InSync(epoch, leader.id, leader.host.Incarnation(leader.id))
	})
	if g.InSync(epoch, f.id, process+1) || g.InSync(epoch+1, f.id, process) || f.group.InSync(epoch, f.id, process) {
		t.Error("in sync as another process, in another epoch, or by the word of a follower")
	}
	if err := g.raft.DemoteVoter(hraft.ServerID(f.id.server()), 0, 0).Error(); err != nil {
		t.Fatal(err)
	}
	if g.InSync(epoch, f.id, process) {
		t.Error("in sync without a vote")
	}
	if err := g.remove(t.Context(), f.id); err != nil {
		t.Fatal(err)
	}
	last := &hraft.AppendEntriesRequest{Term: uint64(epoch), PrevLogTerm: uint64(epoch), PrevLogEntry: g.trans.lastIndex()}
	g.trans.remember(f.id, leader.host.peer(f.id).current(), last, &hraft.AppendEntriesResponse{Success: true}, time.Now())
	if g.InSync(epoch, f.id, process) {
		t.Error("in sync by an answer that came after the removal")
	}
}

// The library's goroutines of an earlier term may get their answers after those of the present one.
func TestAnswerOfAnEarlierTermIsIgnored(t *testing.T) {
	trans, s := &groupTransport{followers: map[NodeID]*followerState{}}, new(session)
	trans.remember(2, s, &hraft.AppendEntriesRequest{Term: 7, PrevLogEntry: 9}, &hraft.AppendEntriesResponse{Term: 7, Success: true}, time.Now())
	trans.remember(2, s, &hraft.AppendEntriesRequest{Term: 5, PrevLogEntry: 3}, &hraft.AppendEntriesResponse{Term: 7}, time.Now())
	if f := trans.follower(2); !f.acked || f.prevIndex != 9 {
		t.Errorf("acknowledged: %t, up to %d", f.acked, f.prevIndex)
	}
}

// A member that is removed and added in one term has two of the library's goroutines for a while. The
// old one may get the last answer, and an idle group sends no further append by itself.
func TestALateAnswerOfThisTermIsCorrected(t *testing.T) {
	t.Parallel()
	for _, success := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			c, _ := newBubbleCluster(t, 3, everyAppend, Timing{})
			defer c.stop()
			c.write("a", 3)
			time.Sleep(time.Minute) // the group is idle
			leader, f := c.leader(), c.follower()
			g := leader.group
			late := &hraft.AppendEntriesRequest{Term: uint64(g.Leadership().Epoch), PrevLogEntry: 1}
			g.trans.remember(f.id, leader.host.peer(f.id).current(), late,
				&hraft.AppendEntriesResponse{Success: success}, time.Now())
			time.Sleep(time.Minute)
			for _, p := range g.Progress() {
				if uint64(p.Match) != g.trans.lastIndex() {
					t.Errorf("after a late answer with success %t, node %d has %d of %d entries",
						success, p.Node, p.Match, g.trans.lastIndex())
				}
			}
		})
	}
}
