package raft

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/log/vfs"
	"balsa/raft/internal/link"
)

// idleGroup returns three nodes with a group that node 1 has led for a minute.
func idleGroup(t *testing.T) *fleet {
	t.Helper()
	f := newFleet(t, 3, time.Millisecond)
	f.start()
	f.open(0, 1)
	f.awaitLeaders(0, 1)
	time.Sleep(time.Minute)
	return f
}

// A follower starts an election, but nobody gets its requests for votes. Its term is later than the
// leader's, so it refuses all heartbeats.
func TestIdleLeaderLearnsOfALaterTerm(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := idleGroup(t)
		f.loseRequests(func(r lostRequest) bool { return r.Type == link.FrameVote })
		f.nodes[3].group(0).campaignNow()
		time.Sleep(time.Second)
		f.loseRequests(func(lostRequest) bool { return false })
		time.Sleep(30 * time.Second)
		for _, id := range f.ids() {
			if g := f.nodes[id].group(0); !g.hearsLeader() {
				t.Errorf("node %d is %v in term %d, and hears no leader", id, g.raft.State(), g.raft.CurrentTerm())
			}
		}
	})
}

// A replica that is opened again, as after a disk error, starts from its last checkpoint. It may also
// have lost entries that were not flushed. The link between the nodes stays up meanwhile.
func TestIdleLeaderUpdatesAReopenedReplica(t *testing.T) {
	t.Parallel()
	for name, lost := range map[string]int{"it lacks the commit index": 0, "it lacks entries": 3} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, _ := newStoppedBubbleCluster(t, 3, everyAppend, Timing{})
				defer c.stop()
				disks := map[*testNode]*vfs.Mem{}
				for _, n := range c.nodes {
					disks[n] = vfs.NewMem()
					n.fs = disks[n]
					n.start()
				}
				want, n := c.write("a", 3), c.follower()
				c.same(want)
				disk := disks[n].Crash(1)
				want = append(want, c.write("b", lost)...)
				time.Sleep(time.Minute)

				if err := errors.Join(n.group.Close(), n.plog.Close()); err != nil {
					t.Fatal(err)
				}
				noError(t, n.group.joiner.stable.Unset(stopKey)) // a replica with a disk error writes none
				n.fs = disk
				n.open()
				c.same(want)

				time.Sleep(time.Minute)
				idle := &c.leader().group.trans.idle
				resting := idle.awake.Load()
				time.Sleep(time.Minute)
				if resting == nil || idle.awake.Load() != resting {
					t.Error("the group does not become quiescent again")
				}
			})
		})
	}
}

func TestFollowerThatLostEntriesMustCatchUpAgain(t *testing.T) {
	t.Parallel()
	for _, noticedBy := range []string{"heartbeat", "append"} {
		t.Run(noticedBy, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := idleGroup(t)
				leader, link := f.nodes[1].group(0), f.nodes[1].peer(2).current()
				trans, term := leader.trans, leader.raft.CurrentTerm()
				answer := func(upTo uint64, success bool) (caughtUp bool) {
					req := &hraft.AppendEntriesRequest{Term: term, PrevLogEntry: upTo, PrevLogTerm: term}
					trans.remember(2, link, req, &hraft.AppendEntriesResponse{Term: term, Success: success}, time.Now())
					return trans.caughtUp(2)
				}
				synctest.Wait()
				end := trans.lastIndex()
				if noticedBy == "heartbeat" {
					beat{group: trans, follower: trans.followers[2]}.askAgain()
				} else {
					answer(end, false)
				}
				if early, finally := answer(end-1, true), answer(end, true); early || !finally {
					t.Errorf("caught up before the last entry: %v, with it: %v", early, finally)
				}
			})
		})
	}
}

// A follower that has everything is not behind just because its link is new. A silent one is.
func TestLagTimeOfAnIdleFollower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := idleGroup(t)
		leader := f.nodes[1].group(0)
		f.nodes[1].peer(2).current().conns[link.ClassControl].Close()
		time.Sleep(100 * time.Millisecond)
		if lag := leader.LagTime(2); lag > 2*time.Second {
			t.Errorf("the follower lags by %v after its link broke", lag)
		}
		f.nodes[3].stop()
		time.Sleep(10 * time.Second)
		if lag := leader.LagTime(3); lag < 10*time.Second {
			t.Errorf("the follower lags by %v, although it stopped 10 s ago", lag)
		}
	})
}

func TestTransferToTheLoserOfAnElection(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, 3, time.Millisecond)
		f.start()
		f.openQuietly(1)
		f.loseRequests(func(r lostRequest) bool { return r.Type == link.FrameVote && r.from == 1 })
		f.nodes[1].group(0).campaignNow()
		f.nodes[2].group(0).campaignNow()
		f.awaitLeaders(0, 1)
		f.loseRequests(func(lostRequest) bool { return false })
		time.Sleep(time.Minute)
		if state := f.nodes[1].group(0).raft.State(); state != hraft.Candidate {
			t.Fatalf("the loser is a %v", state)
		}
		err := f.nodes[2].group(0).TransferLeadership(t.Context(), 1)
		time.Sleep(time.Second)
		if l := f.leader(0); err != nil || l.Leader != 1 {
			t.Errorf("after the transfer to node 1: %+v, %v", l, err)
		}
	})
}
