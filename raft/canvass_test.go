package raft

import (
	"encoding/hex"
	"testing"
	"testing/synctest"
	"time"

	"balsa/internal/wire"
)

func TestCouldWin(t *testing.T) {
	at := func(term, index uint64) stance {
		return stance{leader: NoNode, term: term + 1, end: logEnd{term: term, index: index}}
	}
	abstains := stance{leader: NoNode, abstains: true, term: 9}
	for name, c := range map[string]struct {
		own    stance
		others []stance
		term   uint64 // 0: it could not win
	}{
		"equal logs":            {at(2, 5), []stance{at(2, 5)}, 3},
		"later last term":       {at(3, 4), []stance{at(2, 5)}, 3},
		"one of two is ahead":   {at(2, 5), []stance{at(4, 6), at(1, 5)}, 2},
		"one of two abstains":   {at(2, 5), []stance{abstains, at(2, 5)}, 3},
		"no answer":             {at(2, 5), nil, 0},
		"shorter log":           {at(2, 4), []stance{at(2, 5), abstains}, 0},
		"earlier last term":     {at(1, 9), []stance{at(2, 5)}, 0},
		"another hears one":     {at(2, 5), []stance{at(2, 5), {leader: 3}}, 0},
		"it hears a leader":     {stance{leader: 3}, []stance{at(0, 0)}, 0},
		"it has voted just now": {abstains, []stance{at(0, 0)}, 0},
	} {
		if term, wins := c.own.couldWin(c.others, 3); wins != (c.term > 0) || wins && term != c.term {
			t.Errorf("%s: wins is %v after term %d, want term %d", name, wins, term, c.term)
		}
	}
}

func TestStanceOfEarlierReleases(t *testing.T) {
	h := &Host{}
	short, err := h.serveLeader(t.Context(), 2, MetadataGroup.appendTo(nil))
	if got := hex.EncodeToString(short); err != nil || got != "ffffffff" {
		t.Fatalf("an earlier release gets %s, %v", got, err)
	}
	var s stance
	if err := wire.Decode(short, &s); err != nil {
		t.Fatal(err)
	}
	if _, wins := (stance{leader: NoNode}).couldWin([]stance{s}, 3); !wins {
		t.Errorf("the answer of an earlier release is no vote: %+v", s)
	}
	full := wire.Append(nil, &stance{leader: 1, abstains: true, term: 2, end: logEnd{term: 3, index: 4}, claims: true})
	if got := hex.EncodeToString(full); got != "00000001"+"01"+"0000000000000002"+"0000000000000003"+"0000000000000004"+"01" {
		t.Errorf("a stance is sent as %s", got)
	}
}

// The release before claims asks with one byte after the group, and refuses a longer answer.
func TestStanceOfTheReleaseWithoutClaims(t *testing.T) {
	answer, err := (&Host{}).serveLeader(t.Context(), 2, append(MetadataGroup.appendTo(nil), 1))
	if err != nil || len(answer) != 29 {
		t.Fatalf("it gets %x, %v", answer, err)
	}
	var s stance
	if err := wire.Decode(answer, &s); err != nil || s != (stance{leader: NoNode}) {
		t.Errorf("its answer is read as %+v, %v", s, err)
	}
	q := question{wantsStance: true, wantsClaims: true, handsOver: true}
	if got := hex.EncodeToString(wire.Append(nil, &q)[groupIDLen:]); got != "0109" {
		t.Errorf("a question ends with %s", got)
	}
}

func FuzzQuestion(f *testing.F) {
	f.Add(MetadataGroup.appendTo(nil))
	f.Add(wire.Append(nil, &question{wantsStance: true, wantsClaims: true, awaitsOpening: true}))
	f.Fuzz(func(t *testing.T, b []byte) {
		answer, err := (&Host{}).serveLeader(t.Context(), 2, b)
		if err != nil {
			return
		}
		if err := wire.Decode(answer, &stance{}); err != nil {
			t.Errorf("the answer is %x: %v", answer, err)
		}
		var first, second question
		if err := decodeBody(b, &first); err != nil {
			t.Fatal(err)
		}
		if err := wire.Decode(wire.Append(nil, &first), &second); err != nil || first != second {
			t.Errorf("%+v became %+v, %v", first, second, err)
		}
	})
}

func FuzzStance(f *testing.F) {
	f.Add(wire.Append(nil, &stance{leader: NoNode, term: 2}))
	f.Fuzz(func(t *testing.T, b []byte) {
		var first, second stance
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
	time.Sleep(campaignGiveUp) // the elections of the start are over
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

// takeTurns runs a campaign of g in which it has the first turn.
func takeTurns(c *testCluster, g *Group, giveUp time.Duration) {
	campaign := g.newCampaign(c.voters(), 0, giveUp)
	g.campaign.Store(campaign)
	campaign.run()
}

// blockCampaigns keeps a replica from starting campaigns by itself.
func blockCampaigns(g *Group) { g.campaign.Store(g.newCampaign(nil, 1, 0)) }

func TestVoterThatLacksEntriesDoesNotStand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 3, everyAppend, patient)
		defer c.stop()
		behind, _ := withoutLeader(c, true)
		before := behind.raft.CurrentTerm()
		takeTurns(c, behind, campaignGiveUp)
		if now := behind.raft.CurrentTerm(); now != before {
			t.Errorf("it went from term %d to term %d", before, now)
		}
	})
}

// The turn of a voter comes while it stores its vote for another.
func TestVoterDoesNotDeposeItsCandidate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 3, everyAppend, patient)
		c.stop()
		c.termDelay = votesTake
		for _, n := range c.nodes {
			n.start()
		}
		defer c.stop()
		voter, candidate := withoutLeader(c, false)
		term := candidate.raft.CurrentTerm() + 1
		candidate.Campaign()
		for voter.raft.CurrentTerm() < term {
			time.Sleep(time.Millisecond)
		}
		takeTurns(c, voter, seekGiveUp)
		if l := candidate.Leadership(); l.Leader != candidate.Host() || uint64(l.Epoch) != term {
			t.Errorf("node %d stood in term %d, and now knows %+v", candidate.Host(), term, l)
		}
	})
}

// A voter that cannot win may have a later term, for example after it was cut off.
func TestCandidateSkipsTheTermsOfItsVoters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 3, everyAppend, patient)
		defer c.stop()
		behind, ahead := withoutLeader(c, true)
		c.pipes.isolate(behind.Host(), true)
		for range 3 {
			behind.Campaign()
			time.Sleep(votesTake)
		}
		c.pipes.isolate(behind.Host(), false)
		time.Sleep(2 * aliveCheck)
		takeTurns(c, ahead, campaignStep) // one attempt
		if !ahead.leads() {
			t.Errorf("it is a %v in term %d", ahead.raft.State(), ahead.raft.CurrentTerm())
		}
	})
}
