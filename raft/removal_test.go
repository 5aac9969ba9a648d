package raft

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// The leader of four removes a voter while it reaches only that one, and dies.
func TestUncommittedRemovalLeavesACandidate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := bubbleWithJoiner(t)
		defer c.stop()
		c.drive(1, 2, 3, 4)
		want := c.write("a", 3)
		c.same(want)
		c.pipes.isolate(2, true)
		c.pipes.isolate(3, true)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := c.nodes[0].group.remove(ctx, 4); err == nil {
			t.Fatal("the removal is committed")
		}
		c.nodes[0].stop()
		c.pipes.isolate(2, false)
		c.pipes.isolate(3, false)
		c.same(append(want, c.write("b", 3)...))
	})
}

// The request that holdBackRemoval has held is sent after the commit.
func TestRemovedVoterLearnsOfItsRemoval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 3, everyAppend, quick)
		defer c.stop()
		c.same(c.write("a", 3))
		leader, removed := c.leader().group, c.follower()
		// The library makes no last request to a removed server while an earlier one is under way.
		defer leader.trans.idle.keepAwake()()
		synctest.Wait()
		if err := leader.remove(t.Context(), removed.id); err != nil {
			t.Fatal(err)
		}
		eventually(t, "it knows", func() bool { return !removed.group.Votes() })
	})
}
