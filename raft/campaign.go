package raft

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/timers"
)

const (
	// campaignStep is the time between two candidates for a group: each stands only if those before
	// it did not win. A candidate that did not win waits for a round. The step doubles with
	// each round, up to campaignStepMax, because on a slow disk an election takes seconds.
	campaignStep    = 300 * time.Millisecond
	campaignStepMax = 8 * campaignStep
	// aliveCheck is how often a candidate checks for a living majority if no link comes up.
	aliveCheck = time.Second
	// yieldPatience bounds the time for which a campaign waits for other voters that make progress.
	yieldPatience = time.Minute
	// wantedPatience bounds the time for which clients wait only because a voter's node has not
	// opened its replica yet.
	wantedPatience = 3 * time.Second
)

// campaign is the attempts of a replica to be elected. It stands in its turn until the group has a
// leader, or giveUp is over. All voters get a turn in each round, because a candidate that lacks
// entries cannot win.
//
// A candidate ends the election before it and deposes a leader, even if it cannot win. Therefore
// the other voters are asked first, see canvass.
type campaign struct {
	group  *Group
	voters []NodeID
	turn   int
	giveUp time.Duration
	began  time.Time
	// awaitsOpening makes the campaign wait for voters whose nodes are opening their replicas. It
	// is not set after a leader's death: a majority can serve long before that node is back.
	awaitsOpening bool

	wanted moment // since when clients wait for the group
	// claims is set while the replica has the first turn and has not used it, and while it stands.
	claims atomic.Bool
	// news ends a wait: the group has a leader, or a voter whose turn it was lacks entries.
	news chan struct{}
}

func (g *Group) newCampaign(voters []NodeID, turn int, giveUp time.Duration) *campaign {
	c := &campaign{group: g, voters: voters, turn: turn, giveUp: giveUp, began: time.Now(), news: make(chan struct{}, 1)}
	c.claims.Store(turn == 0)
	if g.plog == nil || g.disposable { // the cluster itself waits for the metadata and the coordinators
		c.wanted.set()
	}
	return c
}

// start runs the campaign in the background, unless the replica has one already.
func (c *campaign) start() {
	if c.group.campaign.CompareAndSwap(nil, c) {
		c.group.host.running.Go(c.run)
	}
}

func (c *campaign) run() {
	g := c.group
	defer g.campaign.Store(nil)
	ctx, cancel := context.WithTimeout(g.trans.ctx, c.giveUp)
	defer cancel()
	if !g.awaitMajority(ctx, c.voters) {
		return
	}
	if c.turn > 0 && !c.wait(ctx, time.Duration(c.turn)*campaignStep) {
		return
	}
	backoff := campaignStep
	for !g.hearsLeader() && g.trans.ctx.Err() == nil {
		step := campaignStep
		switch c.attempt() {
		case yielded:
			continue
		case stood:
			step, backoff = backoff, min(2*backoff, campaignStepMax)
		case refrained:
		}
		if g.hearsLeader() || !timers.Sleep(ctx, time.Duration(len(c.voters)-1)*campaignStep+step+c.tieBreak(step)) {
			return
		}
	}
}

// attempt is what a replica did in one turn.
type attempt int

const (
	refrained attempt = iota // it could not win
	yielded                  // it has waited for another voter, and keeps its turn
	stood
)

// attempt waits until the node admits another election, and stands if the other voters agree. It
// returns when that election is decided.
func (c *campaign) attempt() attempt {
	g := c.group
	if g.plog != nil { // the metadata group never waits for partitions
		queue := &g.host.elections.later
		if c.claims.Load() {
			queue = &g.host.elections.first
		}
		if !queue.enter(g.trans.ctx, c) {
			return refrained
		}
		defer queue.leave()
	}
	defer c.claims.Store(false)
	for !g.hearsLeader() && g.trans.ctx.Err() == nil {
		if c.expectsClaim() {
			return c.yield()
		}
		switch v := c.canvass(); {
		case v.claimed:
			g.host.elections.claimed.set()
			return c.yield()
		case v.unopened: // the answer has waited for that replica
		case v.wins && c.stand(v.term):
			return stood
		default:
			return refrained
		}
	}
	return refrained
}

// expectsClaim reports whether another voter would probably claim this election, because one has
// just claimed another. A busy node must not get a question about each of its groups.
func (c *campaign) expectsClaim() bool {
	claimed := &c.group.host.elections.claimed
	return claimed.isSet() && !claimed.longAgo(campaignStep) && !c.claims.Load() && !c.wanted.isSet() &&
		time.Since(c.began) < yieldPatience
}

// yield gives another voter time for its election. The campaign keeps its place meanwhile, so that
// those behind it need not wake up.
func (c *campaign) yield() attempt {
	c.claims.Store(false)
	c.wait(c.group.trans.ctx, campaignStep)
	return yielded
}

// stand makes the replica stand in a term after the given one, and waits until the election is
// decided. It returns false if the replica may not stand.
func (c *campaign) stand(after uint64) bool {
	g := c.group
	c.claims.Store(true)
	before, began := g.raft.CurrentTerm(), time.Now()
	if !g.campaignAfter(after) {
		return false
	}
	for c.wait(g.trans.ctx, campaignStep) && time.Since(began) < electionPatience {
		switch g.raft.State() {
		case hraft.Leader:
			if g.Leadership().Ready {
				g.host.elections.progress.set()
				return true
			}
		default:
			begun := g.raft.CurrentTerm() > before && len(g.trans.requests) == 0
			if g.hearsLeader() || begun && !g.ballot.storing.isSet() && g.trans.askedVotes.Load() == 0 {
				return true
			}
		}
	}
	return true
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

// wakeCampaign ends the wait of this replica's campaign, if it has one.
func (g *Group) wakeCampaign() {
	if c := g.campaign.Load(); c != nil {
		select {
		case c.news <- struct{}{}:
		default:
		}
	}
}

// tieBreak returns less than half a step, and a different time on each voter. Two voters can have
// the same turn if different events began their campaigns. With equal pauses they would end each
// other's elections in every round.
func (c *campaign) tieBreak(step time.Duration) time.Duration {
	return step * time.Duration(slices.Index(c.voters, c.group.host.node)) / time.Duration(2*len(c.voters))
}

// awaitMajority waits until a majority of the voters is alive. It returns false if ctx ended first.
func (g *Group) awaitMajority(ctx context.Context, voters []NodeID) bool {
	for {
		linked := g.host.nextLink()
		if g.majorityAlive(voters) {
			return true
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
		if g.host.Alive(v) {
			alive++
		}
	}
	return 2*alive > len(voters)
}
