package raft

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log/batch"
	"balsa/raft/internal/link"
)

// restartWithLaggards restarts a group whose given voters lack the last entry, and starts its
// campaigns. Node 1 is the preferred leader.
func restartWithLaggards(t *testing.T, size int, laggards ...NodeID) *fleet {
	t.Helper()
	f := newFleet(t, size, votesTake)
	f.start()
	f.openQuietly(1)
	leader := f.nodes[2].group(0)
	leader.campaignNow()
	f.awaitLeaders(0, 1)
	time.Sleep(time.Second)
	f.loseRequests(func(r lostRequest) bool { return r.Type == link.FrameAppend && slices.Contains(laggards, r.to) })
	leader.Propose(batch.KindData, batch.Build([][]byte{[]byte("a")}, 1))
	time.Sleep(time.Second)
	f.stop()
	f.lose.Store(nil)
	f.start()
	f.openQuietly(1)()
	return f
}

func TestVoterThatLacksEntriesHandsItsRankOn(t *testing.T) {
	for _, size := range []int{3, 5} {
		synctest.Test(t, func(t *testing.T) {
			f := restartWithLaggards(t, size, 1)
			took := f.awaitLeaders(0, 1)
			if l := f.leader(0); took >= campaignStep || l.Leader != 2 || l.Epoch != 2 {
				t.Errorf("%d voters have %+v after %v", size, l, took)
			}
			f.checkOnlyCandidate(2)
		})
	}
}

func TestVoterThatCanWinKeepsItsRank(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := restartWithLaggards(t, 3, 1, 3)
		f.awaitLeaders(0, 1)
		f.checkOnlyCandidate(1)
	})
}

func TestVotersWithTheSameLaterRankDoNotSplitTheVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, 3, votesTake)
		f.loseRequests(func(r lostRequest) bool {
			if r.Type == link.FrameCall && r.to == 1 {
				time.Sleep(time.Millisecond) // so both have asked each other before either has all answers
			}
			return false
		})
		f.start()
		f.openQuietly(1)
		for _, id := range []NodeID{2, 3} {
			f.nodes[id].group(0).newCampaign(f.ids(), 1, campaignTimeout).start()
		}
		f.awaitLeaders(0, 1)
		f.checkOnlyCandidate(f.leader(0).Leader)
	})
}

// checkOnlyCandidate fails if another node has got a vote in the last election of group 0.
func (f *fleet) checkOnlyCandidate(want NodeID) {
	f.t.Helper()
	epoch := uint64(f.leader(0).Epoch)
	for id, n := range f.nodes {
		voted, _ := n.group(0).votes.Get(lastVoteCand)
		if term, _ := n.group(0).votes.GetUint64(lastVoteTerm); term == epoch && parseNode(string(voted)) != want {
			f.t.Errorf("node %d has voted for node %s, want node %d", id, voted, want)
		}
	}
}

// The others reach the preferred leader, but it does not reach them.
func TestVoterWithoutAMajorityGivesUpItsCandidacy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, 3, time.Millisecond)
		f.loseRequests(func(r lostRequest) bool { return r.from == 1 })
		f.start()
		f.nodes[1].keepOpening()
		f.open(0, 1)
		if took := f.awaitLeaders(0, 1); took > aliveCheck+2*campaignStep {
			t.Errorf("the election took %v", took)
		}
	})
}

// A campaign that went on waiting would keep a failover from starting one.
func TestCampaignEndsWhenAnotherVoterLeads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, 3, time.Millisecond)
		f.slots = 1
		f.start()
		f.openQuietly(1)
		waits := f.nodes[2].group(0)
		waits.host.elections.later.acquire(t.Context(), &campaign{})
		waits.CampaignIfLeaderless()
		time.Sleep(2 * campaignStep)
		f.nodes[1].group(0).campaignNow()
		time.Sleep(campaignStep)
		if !waits.hearsLeader() || waits.campaign.Load() != nil {
			t.Errorf("it knows %+v, and still has its campaign", waits.Leadership())
		}
	})
}

// The leader dies just after a replica has opened, and its node opens slowly when it is back.
func TestFailoverDoesNotWaitForAnOpeningNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, 3, time.Millisecond)
		f.start()
		f.open(0, 1)
		f.awaitLeaders(0, 1)
		time.Sleep(time.Second)
		f.nodes[2].group(0).CampaignIfLeaderless()
		f.nodes[3].group(0).CampaignIfLeaderless()
		f.nodes[1].stop()
		f.nodes[1].start(1, f.pipes.listen(1))
		f.nodes[1].keepOpening()
		if took := f.awaitLeaders(0, 1); took > time.Second {
			t.Errorf("the failover took %v", took)
		}
	})
}

// The voter that does not answer may be the leader.
func TestVoterWaitsForALatePreVoteResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, 3, time.Millisecond)
		f.loseRequests(func(r lostRequest) bool { return r.Type == link.FrameCall && r.to == 3 })
		f.start()
		f.openQuietly(1)
		blockCampaigns(f.nodes[3].group(0))
		blockCampaigns(f.nodes[2].group(0))
		f.nodes[1].group(0).CampaignIfLeaderless()
		if took := f.awaitLeaders(0, 1); took < yieldTimeout-preVoteTimeout || took > yieldTimeout+4*preVoteTimeout {
			t.Errorf("the election took %v, want about %v", took, yieldTimeout)
		}
	})
}
