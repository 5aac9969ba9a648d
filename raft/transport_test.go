package raft

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/log/batch"
	"balsa/raft/internal/link"
)

// A follower commits up to the smaller of the leader's commit index and its own last entry. That
// entry may conflict with the leader's log. So a request never has a commit index beyond its own
// entries.
func TestCommitIndexStaysWithinTheRequest(t *testing.T) {
	c := newTestCluster(t, 1, everyAppend)
	c.write("a", 10)
	n := c.nodes[0]
	for _, tt := range []struct{ prev, entries, commit, want uint64 }{
		{3, 0, 100, 3}, {3, 2, 100, 5}, {3, 2, 4, 4}, {0, 1, 7, 1},
	} {
		var rest []*hraft.Log
		for i := range tt.entries {
			var l hraft.Log
			if err := n.group.state.store.GetLog(tt.prev+1+i, &l); err != nil {
				t.Fatal(err)
			}
			rest = append(rest, &l)
		}
		k := chunk{entries: rest, header: appendHeader{group: c.id, term: 1, prevIndex: tt.prev, batches: true}}
		if err := n.group.trans.fill(&k, NoNode, tt.commit); err != nil {
			t.Fatal(err)
		}
		k.records.Release()
		if h := k.header; h.commitIndex != tt.want || h.count != uint32(tt.entries) {
			t.Errorf("%+v: commit index %d with %d entries", tt, h.commitIndex, h.count)
		}
	}
}

// A long run of entries is sent in requests of limited size, whatever the number of entries.
func TestAppendsAreSplitByBytes(t *testing.T) {
	c := newTestCluster(t, 1, everyAppend)
	n := c.leader()
	value := make([]byte, requestBytes/3)
	first := uint64(n.plog.LastIndex()) + 1
	var rest []*hraft.Log
	for range 8 {
		if err := n.group.Propose(batch.KindData, batch.Build([][]byte{value}, 1)).Wait(context.Background()); err != nil {
			t.Fatal(err)
		}
	}
	for i := first; i <= uint64(n.plog.LastIndex()); i++ {
		var l hraft.Log
		if err := n.group.state.store.GetLog(i, &l); err != nil {
			t.Fatal(err)
		}
		if l.Data != nil {
			t.Errorf("entry %d: the library was given %d bytes of records", i, len(l.Data))
		}
		rest = append(rest, &l)
	}
	requests := 0
	for len(rest) > 0 {
		k := chunk{entries: rest, header: appendHeader{group: c.id, prevIndex: rest[0].Index - 1, batches: true}}
		if err := n.group.trans.fill(&k, NoNode, 0); err != nil {
			t.Fatal(err)
		}
		records, sent := k.records, k.header.count
		if records.Bytes > requestBytes || sent == 0 {
			t.Errorf("a request of %d entries and %d bytes", sent, records.Bytes)
		}
		records.Release()
		rest = rest[sent:]
		requests++
	}
	if requests < 4 {
		t.Errorf("8 entries of a third of the limit went in %d requests", requests)
	}
}

// The library sends an empty append every CommitTimeout. If it tells the follower nothing new, it
// is answered locally. Acknowledgements from an earlier session or another term do not count.
func TestEmptyAppendsAreSuppressed(t *testing.T) {
	tr := &groupTransport{followers: map[NodeID]*followerState{}}
	link, other := &session{}, &session{}
	request := func(term, prev, commit uint64) *hraft.AppendEntriesRequest {
		return &hraft.AppendEntriesRequest{Term: term, PrevLogEntry: prev, PrevLogTerm: 2, LeaderCommitIndex: commit}
	}
	sent := request(5, 8, 8)
	sent.Entries = []*hraft.Log{{Index: 9, Term: 2}}
	var resp hraft.AppendEntriesResponse
	if tr.alreadyAcked(2, link, request(5, 9, 8), &resp) {
		t.Error("suppressed before anything was acknowledged")
	}
	tr.remember(2, link, sent, &hraft.AppendEntriesResponse{Success: true}, time.Now())
	for name, tt := range map[string]struct {
		session *session
		req     *hraft.AppendEntriesRequest
		want    bool
	}{
		"the same again":         {link, request(5, 9, 8), true},
		"the commit index moved": {link, request(5, 9, 9), false},
		"another term":           {link, request(6, 9, 8), false},
		"another position":       {link, request(5, 8, 8), false},
		"another session":        {other, request(5, 9, 8), false},
	} {
		if got := tr.alreadyAcked(2, tt.session, tt.req, &resp); got != tt.want {
			t.Errorf("%s: suppressed %v, want %v", name, got, tt.want)
		}
	}
	tr.remember(2, link, sent, &hraft.AppendEntriesResponse{Success: false}, time.Now())
	if tr.alreadyAcked(2, link, request(5, 9, 8), &resp) {
		t.Error("suppressed after a refusal")
	}
}

// An idle group wakes none of its goroutines, however long it is idle. The heartbeats of all groups
// share frames, so their number does not depend on the groups.
func TestIdleGroupSleeps(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 3, everyAppend, Timing{})
		defer c.stop()
		want := c.write("a", 3)
		time.Sleep(time.Minute) // the elections of the start are over
		leader := c.leader()
		control := leader.host.peer(c.follower().id).current().conns[link.ClassControl]
		requests := control.ResponseCount
		resting, epoch, before := leader.group.trans.idle.awake.Load(), leader.group.Leadership().Epoch, requests()
		time.Sleep(time.Hour)
		if now := leader.group.trans.idle.awake.Load(); resting == nil || now != resting {
			t.Error("the group was woken")
		}
		if frames, most := requests()-before, uint64(time.Hour/leader.host.timing.frameEvery()); frames > most+1 || frames < most/2 {
			t.Errorf("%d frames in an hour, want %d", frames, most)
		}
		if now := c.leader().group.Leadership().Epoch; now != epoch {
			t.Errorf("there was an election: epoch %d, then %d", epoch, now)
		}
		c.same(append(want, c.write("b", 3)...))
	})
}

// A leader that hears no majority steps down, and a follower that hears no leader names none.
func TestLonelyReplicasFollowNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 3, everyAppend, Timing{})
		defer c.stop()
		c.write("a", 3)
		time.Sleep(time.Minute) // the elections of the start are over
		for _, n := range c.nodes {
			c.pipes.isolate(n.id, true)
		}
		time.Sleep(10 * time.Second)
		synctest.Wait()
		for _, n := range c.nodes {
			if l := n.group.Leadership().Leader; l != NoNode {
				t.Errorf("node %d follows node %d", n.id, l)
			}
		}
	})
}

// An idle group sends its followers heartbeats, but no appends.
func TestIdleGroupSendsNoAppends(t *testing.T) {
	c := newTestCluster(t, 3, everyAppend)
	c.same(c.write("a", 3))
	leader := c.leader()
	settled := func() bool {
		for _, n := range c.nodes {
			if n != leader && !leader.group.CaughtUp(n.id) {
				return false
			}
		}
		return true
	}
	eventually(t, "followers have acknowledged everything", settled)
	follower := c.follower()
	data := leader.host.peer(follower.id).current().conns[appendClass(c.id, 0)]
	time.Sleep(10 * quick.Commit) // the followers learn the last commit index
	before := data.ResponseCount()
	time.Sleep(20 * quick.Commit) // the library sends ten or more empty appends
	if after := data.ResponseCount(); after != before {
		t.Errorf("%d requests for an idle group", after-before)
	}
}
