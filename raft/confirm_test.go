package raft

import (
	"errors"
	"testing"
	"testing/synctest"
)

func TestConfirmLeadership(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 3, everyAppend, noElections)
		defer c.stop()
		c.same(c.write("a", 1))
		leader, follower := c.leader(), c.follower()
		epoch := leader.group.Leadership().Epoch
		want := func(what string, got, want error) {
			t.Helper()
			if !errors.Is(got, want) {
				t.Errorf("%s: %v, want %v", what, got, want)
			}
		}
		want("the leader", leader.group.ConfirmLeadership(t.Context(), epoch), nil)
		want("an earlier epoch", leader.group.ConfirmLeadership(t.Context(), epoch-1), ErrNotLeader)
		want("a follower", follower.group.ConfirmLeadership(t.Context(), epoch), ErrNotLeader)
		c.pipes.isolate(follower.id, true)
		want("with one follower", leader.group.ConfirmLeadership(t.Context(), epoch), nil)
		c.pipes.isolate(leader.id, true)
		want("cut off", leader.group.ConfirmLeadership(t.Context(), epoch), ErrNotLeader)
	})
}

func TestConfirmLeadershipAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 1, everyAppend, noElections)
		defer c.stop()
		g := c.leader().group
		if err := g.ConfirmLeadership(t.Context(), g.Leadership().Epoch); err != nil {
			t.Error(err)
		}
	})
}

// A voter accepts a heartbeat of its own term, but not of an earlier one.
func TestLaterTermConfirmsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 3, everyAppend, noElections)
		defer c.stop()
		c.same(c.write("a", 1))
		g, voter := c.leader().group, c.follower().id
		term := g.raft.CurrentTerm()
		if now, before := g.trans.acceptsBeat(t.Context(), voter, term), g.trans.acceptsBeat(t.Context(), voter, term-1); !now || before {
			t.Errorf("accepts term %d: %v, the term before: %v", term, now, before)
		}
	})
}
