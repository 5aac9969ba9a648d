package raft

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log"
	"balsa/log/batch"
)

// loseDisk restarts a node without its data, as a joiner.
func (n *testNode) loseDisk() {
	n.c.t.Helper()
	n.stop()
	n.wipe()
	n.startHost()
	if err := n.host.Leave(n.c.id); err != nil {
		n.c.t.Fatal(err)
	}
	n.open()
}

// depose cuts the leader of three nodes off. It returns its successor, and the third node.
func (c *testCluster) depose(old *testNode) (next, third *testNode) {
	c.t.Helper()
	c.pipes.isolate(old.id, true)
	next, third = c.nodes[old.id%3], c.nodes[(old.id+1)%3]
	eventually(c.t, "a new leader", func() bool {
		next, third = third, next
		return next.group.Leadership().Ready
	})
	return next, third
}

// proposeWithin returns the result of one write, or the end of the wait for it.
func proposeWithin(g *Group, d time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	return g.Propose(batch.KindData, batch.Build([][]byte{[]byte("x")}, 1)).Wait(ctx)
}

// wantPowerless checks that a leader confirms nothing, commits nothing and can admit nobody.
func wantPowerless(t *testing.T, g *Group, epoch log.Epoch) {
	t.Helper()
	within := func() context.Context {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		t.Cleanup(cancel)
		return ctx
	}
	if !g.trans.leadsIn(uint64(epoch)) {
		t.Fatal("the old leader has stepped down, so the test shows nothing")
	}
	if g.ConfirmLeadership(within(), epoch) == nil {
		t.Error("the deposed leader confirms its leadership")
	}
	if proposeWithin(g, 20*time.Second) == nil {
		t.Error("the deposed leader commits a write")
	}
	if _, _, err := g.proven(within()); err == nil {
		t.Error("the deposed leader commits the entry for an admission")
	}
}

// A voter elects a new leader, loses its disk, and then hears only the old leader.
func TestJoinerDoesNotServeDeposedLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		timing := quick
		timing.Lease = time.Hour // as if the leader were paused
		c, _ := newBubbleCluster(t, 3, everyAppend, timing)
		defer c.stop()
		want := c.write("a", 3)
		c.same(want)
		old := c.leader()
		epoch := old.group.Leadership().Epoch
		next, lost := c.depose(old)
		if err := proposeWithin(next.group, time.Minute); err != nil {
			t.Fatal(err)
		}
		c.pipes.isolate(next.id, true)
		lost.loseDisk()
		c.pipes.isolate(old.id, false)
		wantPowerless(t, old.group, epoch)
		if t.Failed() {
			return
		}
		c.pipes.isolate(next.id, false)
		eventually(t, "the old leader steps down", func() bool { return !old.group.trans.leadsIn(uint64(epoch)) })
		c.drive(1, 2, 3)
		c.same(append(want, "x"))
	})
}

func TestJoinerDoesNotServeDeposedMetadataLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		timing := quick
		timing.Lease = time.Hour
		c, _ := newBubbleCluster(t, 3, everyAppend, timing)
		defer c.stop()
		groups := map[*testNode]*Metadata{}
		open := func(n *testNode, members []NodeID) {
			m, err := n.host.OpenMetadata(t.TempDir(), members, &recorder{})
			if err != nil {
				t.Fatal(err)
			}
			groups[n] = m
			m.CampaignIfLeaderless()
		}
		defer func() {
			for _, m := range groups {
				_ = m.Close() // the test is over
			}
		}()
		for _, n := range c.nodes {
			open(n, c.voters())
		}
		old := c.nodes[0]
		eventually(t, "a leader", func() bool {
			old = c.nodes[old.id%3]
			return groups[old].Leadership().Ready
		})
		epoch := groups[old].Leadership().Epoch
		c.pipes.isolate(old.id, true)
		next, lost := c.nodes[old.id%3], c.nodes[(old.id+1)%3]
		eventually(t, "a new leader", func() bool {
			next, lost = lost, next
			return groups[next].Leadership().Ready
		})
		c.pipes.isolate(next.id, true)
		if err := groups[lost].Close(); err != nil {
			t.Fatal(err)
		}
		lost.loseDisk()
		open(lost, nil)
		c.pipes.isolate(old.id, false)
		wantPowerless(t, groups[old].Group, epoch)
	})
}

// A leader that hears only a joiner steps down.
func TestJoinerKeepsNoLeaderInOffice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		timing := quick
		timing.Lease = 10 * time.Second
		c, _ := newBubbleCluster(t, 3, everyAppend, timing)
		defer c.stop()
		c.same(c.write("a", 3))
		leader := c.leader()
		c.nodes[leader.id%3].loseDisk()
		c.pipes.isolate(c.nodes[(leader.id+1)%3].id, true)
		eventually(t, "the leader steps down", func() bool { return !leader.group.leads() })
	})
}

// A voter is rebuilt although the leader holds back its answer to the position at the log start.
func TestJoiningVoterBehindTheLogStart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		conf := everyAppend
		conf.SegmentBytes = 4096
		c, _ := newBubbleCluster(t, 3, conf, quick)
		defer c.stop()
		c.same(c.write("a", 200))
		c.trimAll()
		lost := c.follower()
		lost.loseDisk()
		eventually(t, "the joiner has the position", func() bool { return lost.plog.FirstIndex() > 1 })
		c.drive(1, 2, 3)
		c.write("b", 1)
		eventually(t, "it has all", func() bool { return lost.plog.LastIndex() == c.leader().plog.LastIndex() })
	})
}

// One of two voters loses its disk and is back at once. Its removal comes after the lease.
func TestJoinerOfTwoVotersIsRebuilt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 2, everyAppend, Timing{})
		defer c.stop()
		want := c.write("a", 3)
		leader := c.leader()
		c.follower().loseDisk()
		if proposeWithin(leader.group, time.Minute) == nil {
			t.Error("a write is committed with the help of a joiner")
		}
		if !leader.group.leads() {
			t.Fatal("the leader has stepped down, and no other can be elected")
		}
		c.drive(1, 2)
		c.same(append(want, "x"))
	})
}

// A leader has two voters because of a removal that is not committed. So it can be deposed without
// its own vote. The joiner must neither count, nor keep it in the way of its successor.
func TestJoinerOfTwoVotersAfterOpenRemoval(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		timing := quick
		timing.Lease = 5 * time.Minute
		c, _ := newBubbleCluster(t, 3, everyAppend, timing)
		defer c.stop()
		want := c.write("a", 3)
		c.same(want)
		old := c.leader()
		epoch := old.group.Leadership().Epoch
		next, lost := c.depose(old)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := old.group.remove(ctx, next.id); err == nil || len(old.group.Voters()) != 2 {
			t.Fatalf("removal: %v, voters %v", err, old.group.Voters())
		}
		if err := proposeWithin(next.group, time.Minute); err != nil {
			t.Fatal(err)
		}
		next.stop()
		lost.loseDisk()
		c.pipes.isolate(old.id, false)
		wantPowerless(t, old.group, epoch)
		time.Sleep(timing.Lease)
		if old.group.leads() {
			t.Error("the joiner keeps the deposed leader in office")
		}
	})
}

// A transfer to a joiner would wait for entries that it is not sent, and then end the leadership.
func TestNoTransferToJoiner(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 3, everyAppend, quick)
		defer c.stop()
		c.same(c.write("a", 3))
		g, lost := c.leader().group, c.follower()
		before := g.Leadership()
		lost.loseDisk()
		c.write("b", 2*maxAppendEntries)
		time.Sleep(time.Second)
		began := time.Now()
		err := g.TransferLeadership(t.Context(), lost.id)
		if took := time.Since(began); err == nil || took > 0 || g.Leadership() != before {
			t.Errorf("after %v: %v, leadership %v, was %v", took, err, g.Leadership(), before)
		}
	})
}

// A replica may join and be promoted while its answer is on the way. Commits may need it by then.
func TestAnswerFromBeforePromotionHoldsNothingBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 2, everyAppend, Timing{})
		defer c.stop()
		c.same(c.write("a", 1))
		g, began := c.leader().group, time.Now()
		err := g.trans.awaitRemoval(c.follower().id, g.raft.CurrentTerm())
		if took := time.Since(began); err == nil || took > 0 {
			t.Errorf("after %v: %v, want an error at once", took, err)
		}
	})
}
