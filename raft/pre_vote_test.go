package raft

import (
	"testing"
	"testing/synctest"
	"time"

	"balsa/internal/wire"
)

func TestCouldWin(t *testing.T) {
	at := func(term, index uint64) preVoteResponse {
		return preVoteResponse{leader: NoNode, term: term + 1, end: logEnd{term: term, index: index}}
	}
	abstains := preVoteResponse{leader: NoNode, abstains: true, term: 9}
	for name, c := range map[string]struct {
		own    preVoteResponse
		others []preVoteResponse
		term   uint64 // 0: it could not win
	}{
		"equal logs":            {at(2, 5), []preVoteResponse{at(2, 5)}, 3},
		"later last term":       {at(3, 4), []preVoteResponse{at(2, 5)}, 3},
		"one of two is ahead":   {at(2, 5), []preVoteResponse{at(4, 6), at(1, 5)}, 2},
		"one of two abstains":   {at(2, 5), []preVoteResponse{abstains, at(2, 5)}, 3},
		"no answer":             {at(2, 5), nil, 0},
		"shorter log":           {at(2, 4), []preVoteResponse{at(2, 5), abstains}, 0},
		"earlier last term":     {at(1, 9), []preVoteResponse{at(2, 5)}, 0},
		"another hears one":     {at(2, 5), []preVoteResponse{at(2, 5), {leader: 3}}, 0},
		"it hears a leader":     {preVoteResponse{leader: 3}, []preVoteResponse{at(0, 0)}, 0},
		"it has voted just now": {abstains, []preVoteResponse{at(0, 0)}, 0},
	} {
		if term, wins := c.own.couldWin(c.others, 3); wins != (c.term > 0) || wins && term != c.term {
			t.Errorf("%s: wins is %v after term %d, want term %d", name, wins, term, c.term)
		}
	}
}

func FuzzPreVoteRequest(f *testing.F) {
	f.Add(MetadataGroup.appendTo(nil))
	f.Add(wire.Append(nil, &preVoteRequest{awaitsOpening: true}))
	f.Fuzz(func(t *testing.T, b []byte) {
		answer, err := (&Host{}).servePreVote(t.Context(), 2, b)
		if err != nil {
			return
		}
		if err := wire.Decode(answer, &preVoteResponse{}); err != nil {
			t.Errorf("the answer is %x: %v", answer, err)
		}
		var first, second preVoteRequest
		if err := decodeBody(b, &first); err != nil {
			t.Fatal(err)
		}
		if err := wire.Decode(wire.Append(nil, &first), &second); err != nil || first != second {
			t.Errorf("%+v became %+v, %v", first, second, err)
		}
	})
}

func FuzzPreVoteResponse(f *testing.F) {
	f.Add(wire.Append(nil, &preVoteResponse{leader: NoNode, term: 2}))
	f.Fuzz(func(t *testing.T, b []byte) {
		var first, second preVoteResponse
		if wire.Decode(b, &first) != nil {
			return
		}
		if err := wire.Decode(wire.Append(nil, &first), &second); err != nil || first != second {
			t.Errorf("%+v became %+v, %v", first, second, err)
		}
	})
}

// withoutLeader stops the leader of three, and returns the other two. They start no campaigns by
// themselves. If behind is set, the first lacks entries.
func withoutLeader(c *testCluster, behind bool) (first, second *Group) {
	c.same(c.write("a", 3))
	time.Sleep(campaignTimeout) // the elections of the start are over
	dies, follower := c.leader(), c.follower()
	if behind {
		follower.space.Store(uint32(SpaceCritical)) // it accepts no more records
		c.write("b", 3)
	}
	for _, n := range c.nodes {
		blockCampaigns(n.group)
		if n != dies && n != follower {
			second = n.group
		}
	}
	dies.stop()
	time.Sleep(aliveCheck) // the follower refuses the last requests of the leader too
	follower.space.Store(uint32(SpaceAmple))
	return follower.group, second
}

// campaignFirst runs a campaign of g in which it has the first rank.
func campaignFirst(c *testCluster, g *Group, timeout time.Duration) {
	campaign := g.newCampaign(c.voters(), 0, timeout)
	g.campaign.Store(campaign)
	campaign.run()
}

// blockCampaigns keeps a replica from starting campaigns by itself.
func blockCampaigns(g *Group) { g.campaign.Store(g.newCampaign(nil, 1, 0)) }

func TestVoterThatLacksEntriesDoesNotStand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 3, everyAppend, noElections)
		defer c.stop()
		behind, _ := withoutLeader(c, true)
		before := behind.raft.CurrentTerm()
		campaignFirst(c, behind, campaignTimeout)
		if now := behind.raft.CurrentTerm(); now != before {
			t.Errorf("it went from term %d to term %d", before, now)
		}
	})
}

// The attempt of a voter is due while it stores its vote for another.
func TestVoterDoesNotDeposeItsCandidate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 3, everyAppend, noElections)
		c.stop()
		c.termDelay = votesTake
		for _, n := range c.nodes {
			n.start()
		}
		defer c.stop()
		voter, candidate := withoutLeader(c, false)
		term := candidate.raft.CurrentTerm() + 1
		candidate.campaignNow()
		for voter.raft.CurrentTerm() < term {
			time.Sleep(time.Millisecond)
		}
		campaignFirst(c, voter, seekTimeout)
		if l := candidate.Leadership(); l.Leader != candidate.Host() || uint64(l.Epoch) != term {
			t.Errorf("node %d stood in term %d, and now knows %+v", candidate.Host(), term, l)
		}
	})
}

// A voter that cannot win may have a later term, for example after it was cut off.
func TestCandidateSkipsTheTermsOfItsVoters(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 3, everyAppend, noElections)
		defer c.stop()
		behind, ahead := withoutLeader(c, true)
		c.pipes.isolate(behind.Host(), true)
		for range 3 {
			behind.campaignNow()
			time.Sleep(votesTake)
		}
		c.pipes.isolate(behind.Host(), false)
		time.Sleep(2 * aliveCheck)
		campaignFirst(c, ahead, campaignStep) // one attempt
		if !ahead.leads() {
			t.Errorf("it is a %v in term %d", ahead.raft.State(), ahead.raft.CurrentTerm())
		}
	})
}
