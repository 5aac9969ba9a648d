package raft

import (
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/log/vfs"
)

// votesTake is longer than the store needs to make votes and terms durable, and shorter than any
// timeout.
const votesTake = 20 * time.Millisecond

// Two candidates can refuse each other's pre-vote forever: one lacks entries, and still names a
// leader that is gone. The group must get a leader all the same.
func TestCandidatesThatRefuseOneAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 3, everyAppend, quick)
		defer c.stop()
		c.same(c.write("a", 3))
		gone, behind := c.leader(), c.follower()
		behind.space.Store(uint32(SpaceCritical)) // it accepts no more records
		c.write("b", 3)
		time.Sleep(10 * time.Second) // the elections of the start are over

		stalled := &behind.group.disk.appending // as if its disk hung, so it asks for no votes
		long := time.Now().Add(-2 * stallLimit)
		stalled.at.Store(&long)
		if err := gone.group.Close(); err != nil { // the node stays alive
			t.Fatal(err)
		}
		behind.group.trans.tell(&hraft.TimeoutNowRequest{RPCHeader: rpcHeader(gone.id)})
		time.Sleep(votesTake)
		behind.group.trans.tell(&hraft.AppendEntriesRequest{RPCHeader: rpcHeader(gone.id), Term: behind.group.raft.CurrentTerm()})
		time.Sleep(votesTake)
		if _, leader := behind.group.raft.LeaderWithID(); leader == "" || behind.group.raft.State() != hraft.Candidate {
			t.Fatalf("it is a %v and names leader %q", behind.group.raft.State(), leader)
		}
		stalled.clear()
		behind.space.Store(uint32(SpaceAmple))

		time.Sleep(2*quick.Heartbeat + seekInterval + seekTimeout)
		synctest.Wait()
		for _, n := range c.nodes {
			if n != gone && n != behind && !n.group.Leadership().Ready {
				t.Errorf("node %d has everything and does not lead: %+v, %v", n.id, n.group.Leadership(), n.group.raft.State())
			}
		}
	})
}

// On a slow disk an election can take longer than the time between two candidates. They must not
// end each other's elections again and again.
func TestElectionsOnSlowDisks(t *testing.T) {
	t.Parallel()
	for _, delay := range []time.Duration{50 * time.Millisecond, 100 * time.Millisecond, 200 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			c, _ := newBubbleCluster(t, 3, everyAppend, Timing{})
			c.stop()
			c.termDelay = delay
			for _, n := range c.nodes {
				n.start()
			}
			defer c.stop()
			c.write("a", 3)
			time.Sleep(campaignTimeout) // the elections of the start are over
			c.leader().stop()
			since := time.Now()
			c.leader()
			if took := time.Since(since); took > campaignTimeout/2 {
				t.Errorf("with %v for each term or vote, the next election took %v", delay, took)
			}
		})
	}
}

// A restarted node and a node that sees a peer die count their ranks differently. So both can have
// the same rank at the same moment. They must not split the vote in every round.
func TestCandidatesWithTheSameRank(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 3, everyAppend, noElections)
		c.stop()
		c.termDelay = votesTake // both are candidates before either asks for votes
		for _, n := range c.nodes {
			n.start()
		}
		defer c.stop()
		c.same(c.write("a", 3))
		time.Sleep(campaignTimeout) // the elections of the start are over
		dies := c.leader()
		var survivors []*Group
		for _, n := range c.nodes {
			if n != dies {
				blockCampaigns(n.group)
				survivors = append(survivors, n.group)
			}
		}
		dies.stop()
		time.Sleep(aliveCheck)
		for _, g := range survivors {
			g.host.running.Go(func() { campaignFirst(c, g, campaignTimeout) })
		}
		time.Sleep(15 * campaignStep) // three rounds
		synctest.Wait()
		for _, g := range survivors {
			if !g.hearsLeader() {
				t.Errorf("node %d hears no leader: %v in term %d", g.host.node, g.raft.State(), g.raft.CurrentTerm())
			}
		}
	})
}

// A leader whose disk refuses appends must not be elected again while others can lead.
func TestLeaderThatCannotAppendGivesWay(t *testing.T) {
	for name, broken := range map[string]struct {
		op  vfs.OpKind
		err error
	}{
		"full disk":    {vfs.OpWrite, vfs.ErrNoSpace},
		"failed fsync": {vfs.OpSync, syscall.EIO},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, faults := newBubbleCluster(t, 3, everyAppend, Timing{})
				defer c.stop()
				c.same(c.write("a", 3))
				time.Sleep(campaignTimeout) // the elections of the start are over
				former := c.leader()
				faults[former.id-1].Inject(vfs.Fail(broken.op).On("*.log").With(broken.err))
				proposeValue(former, "x")
				for range 20 {
					time.Sleep(time.Second)
					if now := c.leader(); now == former {
						t.Error("the replica whose disk fails leads")
					}
				}
			})
		})
	}
}

// If no other voter has all entries, the leader has to be elected again after a failed append.
func TestOnlyUpToDateReplicaLeadsAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, faults := newBubbleCluster(t, 3, everyAppend, Timing{})
		defer c.stop()
		c.same(c.write("a", 3))
		time.Sleep(campaignTimeout) // the elections of the start are over
		former := c.leader()
		c.follower().stop()
		behind := c.follower()
		behind.space.Store(uint32(SpaceCritical)) // it accepts no more records
		proposeValue(former, "b")
		time.Sleep(time.Second)
		faults[former.id-1].Inject(vfs.Fail(vfs.OpWrite).On("*.log").With(vfs.ErrNoSpace))
		if err := proposeValue(former, "c").Wait(t.Context()); err == nil {
			t.Error("an entry was written to a full disk")
		}
		faults[former.id-1].SetRule(nil)
		behind.space.Store(uint32(SpaceAmple))
		if now := c.leader(); now != former {
			t.Errorf("node %d leads without the entries of node %d", now.id, former.id)
		}
	})
}

// noElections is a Timing with which no replica starts an election by itself during a test.
var noElections = Timing{Heartbeat: time.Hour, Lease: time.Minute, Commit: 20 * time.Millisecond}

// When a node dies, groups without a leader need an election, too, not only the groups that it led.
func TestGroupsWithoutALeaderStandWhenANodeDies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 3, everyAppend, noElections)
		defer c.stop()
		c.same(c.write("a", 3))
		time.Sleep(10 * time.Second) // the elections of the start are over
		dies := c.leader()
		for _, n := range c.nodes {
			if n != dies {
				n.group.publish(Leadership{Leader: NoNode})
			}
		}
		dies.stop()
		time.Sleep(5 * time.Second)
		synctest.Wait()
		for _, n := range c.nodes {
			if n != dies && !n.group.hearsLeader() {
				t.Errorf("node %d hears no leader: %v", n.id, n.group.raft.State())
			}
		}
	})
}

// A candidate waits up to an election timeout for votes. Campaign must not wait for that.
func TestCandidateStandsAgainAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 3, everyAppend, noElections)
		defer c.stop()
		c.same(c.write("a", 3))
		alone := c.follower()
		c.pipes.isolate(alone.id, true)
		time.Sleep(votesTake)
		for range 3 {
			before := alone.group.raft.CurrentTerm()
			alone.group.campaignNow()
			time.Sleep(votesTake)
			if now := alone.group.raft.CurrentTerm(); now == before || alone.group.raft.State() != hraft.Candidate {
				t.Errorf("it is a %v in term %d, as before it stood", alone.group.raft.State(), now)
			}
		}
	})
}
