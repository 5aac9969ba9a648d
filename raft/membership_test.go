package raft

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/log"
	"balsa/log/vfs"
)

// drive calls Reconcile on the current leader until the membership is target.
func (c *testCluster) drive(target ...NodeID) {
	c.t.Helper()
	var last string
	for deadline := time.Now().Add(30 * time.Second); time.Now().Before(deadline); {
		leader := c.leader()
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		r, err := leader.group.Reconcile(ctx, Target{Voters: target})
		cancel()
		if err == nil && r.Done {
			return
		}
		if last = r.Waiting; err != nil {
			last = err.Error()
		}
		if r.Waiting != "" || err != nil {
			time.Sleep(5 * time.Millisecond) // other nodes do the work
		}
	}
	c.t.Fatalf("membership did not become %v: %s", target, last)
}

// wipe deletes all data of a stopped node, as if its disk had been lost.
func (n *testNode) wipe() {
	n.fs, n.dir = vfs.NewMem(), n.c.t.TempDir()
}

// members checks the group's voters.
func (c *testCluster) members(ids ...NodeID) {
	c.t.Helper()
	got := c.leader().group.Voters()
	slices.Sort(got)
	if !slices.Equal(got, ids) {
		c.t.Errorf("voters %v, want %v", got, ids)
	}
}

// Two of five nodes lose their disks. Neither may wait for the other to be in service first.
func TestTwoOfFiveForget(t *testing.T) {
	c := newGrowingCluster(t, 5, 5, everyAppend)
	want := c.write("a", 20)
	leader := c.leader()
	lost := []*testNode{c.nodes[int(leader.id)%5], c.nodes[int(leader.id+1)%5]}
	for _, n := range lost {
		n.stop()
		n.wipe()
	}
	for _, n := range lost {
		n.startHost()
		if err := n.host.Leave(c.id); err != nil { // so that it joins
			t.Fatal(err)
		}
		n.open()
	}
	want = append(want, c.write("b", 20)...)
	c.drive(1, 2, 3, 4, 5)
	for _, n := range lost {
		if n.group.Joining() {
			t.Errorf("node %d does not vote again", n.id)
		}
	}
	stopped := 0
	for _, n := range c.nodes { // without the other nodes the rebuilt ones are needed for a majority
		if !slices.Contains(lost, n) && stopped < 2 {
			n.stop()
			stopped++
		}
	}
	c.same(append(want, c.write("c", 20)...))
}

func TestReplaceAllMembers(t *testing.T) {
	c := newGrowingCluster(t, 6, 3, everyAppend)
	want := c.write("a", 50)
	c.drive(4, 5, 6)
	c.members(4, 5, 6)
	want = append(want, c.write("b", 50)...)
	for _, n := range c.nodes[:3] {
		n.stop()
	}
	want = append(want, c.write("c", 10)...)
	c.same(want)
	for _, n := range c.nodes[3:] {
		if n.group.Joining() {
			t.Errorf("node %d still joins", n.id)
		}
		n.stop()
		n.start() // it believes that it is a founder, with a vote
	}
	want = append(want, c.write("d", 10)...)
	c.same(want)
}

func TestMembershipGoesBack(t *testing.T) {
	c := newGrowingCluster(t, 4, 3, everyAppend)
	want := c.write("a", 20)
	c.drive(1, 2, 4)
	c.drive(1, 2, 3) // its replica still has its log and votes
	c.members(1, 2, 3)
	c.nodes[3].stop()
	want = append(want, c.write("b", 20)...)
	c.same(want)
}

// A replica joins a group whose log start has moved, so it begins with a position.
func TestJoinBehindTheLogStart(t *testing.T) {
	c := newGrowingCluster(t, 4, 3, log.Config{SegmentBytes: 2 << 10, IndexIntervalBytes: 512, FlushEveryAppend: true})
	c.write("a", 200)
	for _, n := range c.nodes[:3] {
		n.group.SetLogStart(150)
		eventually(t, "the log was trimmed", func() bool {
			return errors.Join(n.group.Checkpoint()) == nil && n.plog.FirstOffset() > 0
		})
	}
	c.drive(1, 2, 3, 4)
	if got := c.nodes[3].plog.FirstOffset(); got == 0 {
		t.Error("the new replica starts at offset 0")
	}
	c.write("b", 10)
	leader := c.leader()
	eventually(t, "the new replica has all", func() bool { return c.nodes[3].plog.LastIndex() == leader.plog.LastIndex() })
}

// A node that lost its memory must not vote for a replica that lacks an acknowledged entry.
func TestForgetfulNodeDoesNotVote(t *testing.T) {
	c := newGrowingCluster(t, 3, 3, everyAppend)
	c.write("a", 5)
	leader := c.leader()
	lagging, other := c.nodes[int(leader.id)%3], c.nodes[int(leader.id+1)%3]
	lagging.stop()
	want := c.write("b", 5) // only the leader and other have these
	leader.stop()
	other.stop()
	other.wipe()
	c.founders = int(other.id) - 1 // so that it joins; the others already have their membership in their logs
	other.start()
	if !other.group.Joining() {
		t.Fatal("a node without memory does not know that it has to join")
	}
	c.founders = 3
	lagging.start()
	for range 20 { // the lagging replica would win with that vote
		lagging.group.campaignNow()
		time.Sleep(quick.Heartbeat / 20)
		if l := lagging.group.Leadership(); l.Leader == lagging.id {
			t.Fatal("a replica that lacks acknowledged records was elected")
		}
	}
	leader.start()
	eventually(t, "a leader that has everything", func() bool {
		l := leader.group.Leadership()
		return l.Leader == leader.id && l.Ready
	})
	c.drive(1, 2, 3)
	if other.group.Joining() {
		t.Error("the node that lost its disk still joins")
	}
	_, values := other.content()
	for _, v := range want {
		if !slices.Contains(values, v) {
			t.Errorf("%s is missing", v)
		}
	}
}

func TestLeaderIsNotRemoved(t *testing.T) {
	c := newTestCluster(t, 3, everyAppend)
	leader := c.leader()
	if err := leader.group.remove(t.Context(), leader.id); !errors.Is(err, errLeaderLeaves) {
		t.Errorf("remove the leader: %v", err)
	}
}

// A removed replica that does not know of its removal may start an election. The group must keep
// its leader and term.
func TestRemovedReplicaDoesNotDisturb(t *testing.T) {
	c := newGrowingCluster(t, 4, 4, everyAppend)
	want := c.write("a", 5)
	leader := c.leader()
	removed := c.follower()
	removed.stop()
	if err := leader.group.remove(t.Context(), removed.id); err != nil {
		t.Fatal(err)
	}
	// A member that does not know of the removal yet would accept the removed replica's later term,
	// and depose the leader with it.
	eventually(t, "all know that it was removed", func() bool {
		return !slices.ContainsFunc(c.nodes, func(n *testNode) bool {
			member, _ := n.group.isMember(removed.id)
			return n != removed && member
		})
	})
	epoch := leader.group.Leadership().Epoch
	removed.start() // it still believes that it is a voter
	removed.group.campaignNow()
	want = append(want, c.write("b", 50)...)
	for range 10 {
		removed.group.campaignNow()
		time.Sleep(quick.Heartbeat / 10)
	}
	want = append(want, c.write("c", 5)...)
	if got := leader.group.Leadership(); got.Leader != leader.id || got.Epoch != epoch {
		t.Errorf("leadership is %+v, was node %d in epoch %d", got, leader.id, epoch)
	}
	removed.stop()
	c.same(want)
}

func TestJoinSurvivesRestarts(t *testing.T) {
	c := newGrowingCluster(t, 4, 3, everyAppend)
	want := c.write("a", 100)
	joining := c.nodes[3]
	joining.stop()
	joining.start()
	if !joining.group.Joining() {
		t.Fatal("a restart made a joining replica a member")
	}
	leader := c.leader()
	for range 2 { // the steps "add" and "admit"
		if _, err := leader.group.Reconcile(t.Context(), Target{Voters: []NodeID{1, 2, 3, 4}}); err != nil {
			t.Fatal(err)
		}
	}
	joining.stop()
	joining.start()
	c.drive(1, 2, 3, 4)
	c.same(append(want, c.write("b", 10)...))
	joining.stop()
	joining.fs = vfs.NewMem()
	plog, checkpoint, err := log.Open("log", log.Options{FS: joining.fs, Syncer: NewSyncer(1), Config: c.conf, Now: time.Now})
	if err != nil {
		t.Fatal(err)
	}
	joining.startHost()
	_, err = joining.host.Open(GroupConfig{ID: c.id, Log: plog, Checkpoint: checkpoint, Joins: true, Machine: &recorder{}})
	if !errors.Is(err, ErrLostLog) {
		t.Errorf("a member whose log is gone opens as %v", err)
	}
	joining.plog = plog
}

func TestProgress(t *testing.T) {
	c := newGrowingCluster(t, 3, 3, everyAppend)
	c.write("a", 10)
	leader := c.leader()
	eventually(t, "all have caught up", func() bool {
		for _, p := range leader.group.Progress() {
			if p.Match != leader.plog.LastIndex() || p.Offset != 10 || p.LastCaughtUp.IsZero() || !p.Voter {
				return false
			}
		}
		return true
	})
	stopped := c.follower()
	stopped.stop()
	c.write("b", 10)
	for _, p := range leader.group.Progress() {
		if p.Node == stopped.id && p.Offset > 10 {
			t.Errorf("a stopped member has offset %d", p.Offset)
		}
	}
}

// The library may miss a new voter's acknowledgement of its promotion, so another entry must follow.
// A test cannot hold the library at that moment. This one checks that the entry is written.
func TestEntryFollowsPromotion(t *testing.T) {
	c := newGrowingCluster(t, 4, 3, everyAppend)
	c.write("a", 1)
	c.drive(1, 2, 3, 4)
	leader := c.leader()
	eventually(t, "an entry follows the promotion", func() bool {
		var last hraft.Log
		return leader.group.state.store.GetLog(uint64(leader.plog.LastIndex()), &last) == nil && !changesMembers(&last)
	})
}
