package raft

import (
	"testing"
	"testing/synctest"
)

// The leader is cut off, so only the follower's own word can confirm it.
func TestFollowerConfirmsItsOwnRead(t *testing.T) {
	for name, test := range map[string]struct {
		voters            int
		stranger, earlier bool
		confirms          bool
	}{
		"one of three voters": {voters: 3, confirms: true},
		"one of four voters":  {voters: 4},
		"no voter":            {voters: 3, stranger: true},
		"an earlier epoch":    {voters: 3, earlier: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, _ := newBubbleCluster(t, test.voters, everyAppend, noElections)
			defer c.stop()
			c.same(c.write("a", 1))
			leader, follower := c.leader(), c.follower()
			epoch, follows := follower.group.FollowedEpoch()
			if !follows {
				t.Fatalf("%s: the follower follows nobody", name)
			}
			from := follower.id
			if test.stranger {
				from = 99
			}
			if test.earlier {
				epoch--
			}
			c.pipes.isolate(leader.id, true)
			if err := leader.group.ConfirmLeadershipFor(t.Context(), epoch, from); (err == nil) != test.confirms {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}

func TestFollowedEpoch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 3, everyAppend, noElections)
		defer c.stop()
		c.same(c.write("a", 1))
		wantNone := func(who string, g *Group) {
			if _, follows := g.FollowedEpoch(); follows {
				t.Errorf("%s follows an epoch", who)
			}
		}
		wantNone("the leader", c.leader().group)
		g := c.follower().group
		g.joiner.joining.Store(true)
		wantNone("a joiner", g)
		g.joiner.joining.Store(false)
		lagging := g.Leadership()
		lagging.Epoch--
		g.leadership.Store(&lagging)
		wantNone("a voter whose later term is not published yet", g)
	})
}
