package raft

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"balsa/raft/internal/link"
)

// bubbleWithJoiner returns a cluster of three founders, and a fourth node that is no member yet.
// Node 1 leads.
func bubbleWithJoiner(t *testing.T) *testCluster {
	c, _ := newBubbleCluster(t, 3, everyAppend, quick)
	n := &testNode{c: c, id: 4}
	n.wipe()
	c.nodes = append(c.nodes, n)
	n.start()
	for _, founder := range c.nodes[:3] {
		founder.host.Connect(4)
	}
	if l := c.leader(); l.id != 1 {
		t.Fatalf("node %d leads", l.id)
	}
	return c
}

// admitFourth makes node 4 a learner that has finished joining.
func admitFourth(c *testCluster) {
	eventually(c.t, "node 4 has joined", func() bool {
		_, err := c.leader().group.Reconcile(c.t.Context(), Target{Voters: c.voters(), Learners: []NodeID{4}})
		return err == nil && !c.nodes[3].group.Joining()
	})
	time.Sleep(time.Second) // all running replicas get all entries
}

// Node 4 replaces node 3 while node 2 is down. Then only nodes 2 and 4 are left.
func TestLaggardElectsNewVoter(t *testing.T) {
	t.Parallel()
	for _, knows := range []string{"a learner", "no member", "no address"} {
		t.Run(knows, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := bubbleWithJoiner(t)
				defer c.stop()
				if knows == "a learner" {
					admitFourth(c)
				}
				all, laggard := c.nodes, c.nodes[1]
				laggard.stop()
				admitFourth(c)
				if err := c.leader().group.promote(t.Context(), 4); err != nil {
					t.Fatal(err)
				}
				if err := c.leader().group.remove(t.Context(), 3); err != nil {
					t.Fatal(err)
				}
				all[0].stop()
				all[2].stop()
				if knows == "no address" {
					c.nodes = all[:3] // it dials only these
				}
				laggard.start()
				c.nodes = all
				if err := proposeWithin(c.leader().group, time.Minute); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// A replica that does not know of its own promotion votes, but starts no election.
func TestLaggardDoesNotKnowItsPromotion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := bubbleWithJoiner(t)
		defer c.stop()
		admitFourth(c)
		leader, laggard := c.nodes[0], c.nodes[3]
		term := laggard.group.raft.CurrentTerm()
		if _, err := leader.group.trans.elect(4, link.FrameTimeoutNow, vote{}); err == nil {
			t.Error("a learner takes a leadership")
		}
		laggard.group.campaignNow()
		time.Sleep(time.Second)
		if now := laggard.group.raft.CurrentTerm(); now != term {
			t.Fatalf("a learner went from term %d to term %d", term, now)
		}
		laggard.stop()
		if err := leader.group.promote(t.Context(), 4); err != nil {
			t.Fatal(err)
		}
		leader.stop()
		laggard.start()
		c.write("b", 3)
	})
}

func TestVoteForUnknownCandidate(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ led, ahead, granted bool }{{ahead: true, granted: true}, {}, {led: true, ahead: true}} {
		t.Run(fmt.Sprintf("%+v", test), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := bubbleWithJoiner(t)
				defer c.stop()
				if !test.led {
					c.nodes[0].stop()
					c.nodes[2].stop()
				}
				time.Sleep(campaignTimeout)
				voter := c.nodes[1].group
				term, end := voter.raft.CurrentTerm(), voter.logEnd()
				v := vote{term: term + 1, lastTerm: end.term, lastIndex: end.index, transfer: true}
				if test.ahead {
					v.lastIndex++
				}
				answer, err := c.nodes[3].group.trans.elect(2, link.FrameVote, v)
				if err != nil || answer.transfer != test.granted {
					t.Errorf("answer %+v, %v", answer, err)
				}
				if now := voter.raft.CurrentTerm(); !test.granted && now != term {
					t.Errorf("the voter went from term %d to term %d", term, now)
				}
			})
		})
	}
}
