package raft

import (
	"context"
	"slices"
	"time"

	hraft "github.com/hashicorp/raft"
)

const (
	// campaignStep is the time between two candidates for a group: each starts an election only if
	// those before it did not win. A candidate that did not win waits for a round. The step doubles
	// with each round, up to campaignStepMax, because on a slow disk an election takes seconds.
	campaignStep    = 300 * time.Millisecond
	campaignStepMax = 8 * campaignStep
	// aliveCheck is how often a candidate checks for a living majority if no link comes up.
	aliveCheck = time.Second
	// yieldTimeout bounds the time for which a campaign waits for other voters that make progress.
	yieldTimeout = time.Minute
	// candidacyTimeout bounds the wait for a voter that has announced its candidacy, if no client
	// waits for the group. That voter may have thousands of elections before it.
	candidacyTimeout = 10 * time.Minute
	// wantedTimeout bounds the time for which clients wait only because a voter's node has not
	// opened its replica yet.
	wantedTimeout = 3 * time.Second
)

// campaign is the attempts of a replica to be elected. They go on until the group has a leader, or
// timeout is over. The voters try one after another, by their electionRank. All try in each round,
// because a candidate that lacks entries cannot win.
//
// A candidate ends the election before it and deposes a leader, even if it cannot win. Therefore
// the other voters are asked first, see preVote.
type campaign struct {
	group        *Group
	voters       []NodeID
	electionRank int // the replica waits so many campaignSteps for its first attempt
	timeout      time.Duration
	began        time.Time
	// awaitsOpening makes the campaign wait for voters whose nodes are opening their replicas. It
	// is not set after a leader's death: a majority can serve long before that node is back.
	awaitsOpening bool

	ctx    context.Context // ends with the campaign
	cancel context.CancelFunc
	wanted moment // since when clients wait for the group
	// candidacy is set while the replica ranks first and has not tried yet, and just before and
	// during its election. Pre-vote responses announce it. Other voters leave the election to it
	// meanwhile, see Group.hasCandidacy.
	candidacy moment
	// news ends a wait: the replica leads, or another voter has handed it the first rank.
	news chan struct{}
}

func (g *Group) newCampaign(voters []NodeID, rank int, timeout time.Duration) *campaign {
	c := &campaign{
		group: g, voters: voters, electionRank: rank, timeout: timeout, began: time.Now(), news: make(chan struct{}, 1),
	}
	c.ctx, c.cancel = context.WithCancel(g.trans.ctx)
	if rank == 0 {
		c.candidacy.set()
	}
	if g.plog == nil || g.disposable { // the cluster itself waits for the metadata and the coordinators
		c.wanted.set()
	}
	return c
}

// start runs the campaign in the background, unless the replica has one already.
func (c *campaign) start() {
	if !c.group.campaign.CompareAndSwap(nil, c) {
		c.cancel()
		return
	}
	c.group.host.running.Go(c.run)
}

// end stops the campaign. The replica can start another at once.
func (c *campaign) end() {
	c.group.campaign.CompareAndSwap(c, nil)
	c.cancel()
}

// leaderKnown tells the replica's campaign, if it has one, that the group has a leader. If that is
// another voter, the campaign ends now. Otherwise it might still wait when that leader dies, with a
// rank that no longer fits those of the other survivors.
func (g *Group) leaderKnown(leader NodeID) {
	switch c := g.campaign.Load(); {
	case c == nil:
	case leader == g.host.node:
		c.wake()
	case g.host.hears(leader):
		c.end()
	}
}

func (c *campaign) run() {
	defer c.end()
	ctx, cancel := context.WithTimeout(c.ctx, c.timeout)
	defer cancel()
	if !c.awaitMajority(ctx) || c.electionRank > 0 && !c.wait(ctx, time.Duration(c.electionRank)*campaignStep) {
		return
	}
	backoff := campaignStep
	for !c.over() {
		outcome := c.attempt()
		if outcome == yielded {
			continue
		}
		c.candidacy.clear()
		step := campaignStep
		if outcome == contested {
			step, backoff = backoff, min(2*backoff, campaignStepMax)
		}
		if c.over() || !c.wait(ctx, time.Duration(len(c.voters)-1)*campaignStep+step+c.tieBreak(step)) {
			return
		}
	}
}

// over reports whether the campaign has ended, or is no longer needed.
func (c *campaign) over() bool { return c.ctx.Err() != nil || c.group.hearsLeader() }

// outcome is the result of one attempt.
type outcome int

const (
	refrained outcome = iota // the replica could not win
	yielded                  // it has given way to another voter or group, and keeps its rank
	contested
)

// attempt waits until the node admits another election, and starts it if the pre-vote succeeds. It
// returns when that election is decided.
func (c *campaign) attempt() outcome {
	elections := &c.group.host.elections
	queue := elections.queueOf(c)
	if !queue.acquire(c.ctx, c) {
		return refrained
	}
	defer queue.release()
	for !c.over() {
		if c.expectsCandidacy() {
			return c.yield()
		}
		switch v := c.preVote(); {
		case v.defers, v.unopened && !c.candidacy.isSet():
			elections.deferred.set()
			return c.yield()
		case v.unopened:
			// The answer has waited for that replica, so ask again at once. The other node makes
			// progress, so the campaigns that wait for this slot keep their candidacies.
			c.candidacy.set()
			elections.awaited.set()
			if queue.hasMoreUrgent(c) {
				return yielded
			}
		case v.wins && !c.candidacy.isSet():
			c.candidacy.set() // and ask again: another voter may have found the same at this moment
		case v.wins && c.runElection(v.term):
			return contested
		default:
			if v.successor != NoNode && c.candidacy.isSet() {
				c.handOver(v.successor)
			}
			return refrained
		}
	}
	return refrained
}

// expectsCandidacy reports whether another voter is probably a candidate in this group, because one
// has just been in another. A busy node must not get a pre-vote for each of its groups.
func (c *campaign) expectsCandidacy() bool {
	deferred := &c.group.host.elections.deferred
	return deferred.isSet() && !deferred.longAgo(campaignStep) &&
		!c.candidacy.isSet() && !c.wanted.isSet() && c.honoursCandidacies()
}

// stillYields reports whether the campaign still waits for other voters.
func (c *campaign) stillYields() bool { return time.Since(c.began) < yieldTimeout }

// honoursCandidacies reports whether the campaign still leaves the election to another candidate.
func (c *campaign) honoursCandidacies() bool {
	return c.stillYields() || !c.wanted.isSet() && time.Since(c.began) < candidacyTimeout
}

// yield gives another voter time for its election. The campaign keeps its slot meanwhile, so that
// those behind it need not wake up.
func (c *campaign) yield() outcome {
	c.candidacy.clear()
	c.wait(c.ctx, campaignStep+c.tieBreak(campaignStep))
	return yielded
}

// runElection starts an election in a term after the given one, and waits until the election is
// decided. It returns false if the replica may not be a candidate.
func (c *campaign) runElection(after uint64) bool {
	g := c.group
	before, began := g.raft.CurrentTerm(), time.Now()
	if !g.campaignAfter(after) {
		return false
	}
	for c.wait(c.ctx, campaignStep) && time.Since(began) < voteTimeout {
		if g.Leadership().Ready {
			g.host.elections.progress.set()
			break
		}
		if g.lostElectionAfter(before) {
			break
		}
	}
	return true
}

// lostElectionAfter reports whether the replica has been a candidate in a later term than the given
// one, has all answers, and does not lead.
func (g *Group) lostElectionAfter(term uint64) bool {
	begun := g.raft.CurrentTerm() > term && len(g.trans.requests) == 0
	return begun && !g.ballot.storing.isSet() && g.trans.askedVotes.Load() == 0 && g.raft.State() != hraft.Leader
}

// wait waits for news, at most for d. It returns false if ctx has ended.
func (c *campaign) wait(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-c.news:
	case <-timer.C:
	case <-ctx.Done():
		return false
	}
	return true
}

// wake ends the present wait of the campaign, or its next one.
func (c *campaign) wake() {
	select {
	case c.news <- struct{}{}:
	default:
	}
}

// tieBreak returns less than half a step, and a different time on each voter. Two voters can have
// the same rank if different events began their campaigns. With equal pauses they would yield to
// each other, or end each other's elections, in every round.
func (c *campaign) tieBreak(step time.Duration) time.Duration {
	return step * time.Duration(slices.Index(c.voters, c.group.host.node)) / time.Duration(2*len(c.voters))
}

// awaitMajority waits until a majority of the voters is alive. It returns false if ctx ended first.
// A long wait suspends the candidacy, because the other voters may have a majority without this
// one.
func (c *campaign) awaitMajority(ctx context.Context) bool {
	for {
		linked := c.group.host.nextLink()
		if c.group.majorityAlive(c.voters) {
			if c.electionRank == 0 {
				c.candidacy.set()
			}
			return true
		}
		if time.Since(c.began) >= aliveCheck {
			c.candidacy.clear()
		}
		select {
		case <-linked:
		case <-time.After(aliveCheck):
		case <-ctx.Done():
			return false
		}
	}
}

func (g *Group) majorityAlive(voters []NodeID) bool {
	alive := 0
	for _, v := range voters {
		if g.host.hears(v) {
			alive++
		}
	}
	return 2*alive > len(voters)
}
