package raft

import (
	"context"
	"slices"
	"time"

	hraft "github.com/hashicorp/raft"

	"balsa/internal/timers"
)

// A group gets a new leader in one of these ways:
//
//   - The leader's node died: peerDied.
//   - A replica was opened, and its group has no leader: CampaignIfLeaderless.
//   - The leader cannot append to its log, and asks another voter: callSuccessor.
//   - The leader hands over: TransferLeadership.
//   - None of these helped: seekLeaders.

const (
	// campaignStep is the time between two candidates for a group: each stands only if those before
	// it did not win. A candidate that did not win waits for a round. The step doubles with
	// each round, up to campaignStepMax, because on a slow disk an election takes seconds.
	campaignStep    = 300 * time.Millisecond
	campaignStepMax = 8 * campaignStep
	// aliveCheck is how often a candidate checks for a living majority if no link comes up.
	aliveCheck = time.Second
	// campaignGiveUp ends a replica's attempts to be elected. seekLeaders starts new ones.
	campaignGiveUp = 30 * time.Second
	// seekInterval is how often seekLeaders checks all groups. seekGiveUp ends the attempts that it
	// starts.
	seekInterval = time.Second
	seekGiveUp   = 3 * time.Second
)

// CampaignIfLeaderless makes this replica stand for election if the group has no leader. Voters
// stand in turn, and the preferred leader is the first. On a cold start and in a new group this
// saves the wait for an election timeout.
func (g *Group) CampaignIfLeaderless() {
	voters := g.Voters()
	turn := slices.Index(voters, g.host.node)
	if turn >= 0 {
		c := g.newCampaign(voters, turn, campaignGiveUp)
		c.awaitsOpening = g.plog != nil // the metadata tells a node which replicas to open
		c.start()
	}
}

// peerDied is called when a node is considered dead. In each group that hears no leader now, this
// node stands for election in turn with the other survivors, without waiting for an election
// timeout.
//
// A refused connection, or another process at the node's address, proves that the node is dead. If
// it only stopped answering, the other voters have to agree, see canvass.
func (h *Host) peerDied(dead NodeID, why string) {
	campaigns := 0
	for _, g := range h.openGroups() {
		if g.Leadership().Leader == dead {
			g.leaderLost.set()
		}
		if g.hearsLeader() {
			continue
		}
		voters := g.Voters()
		survivors := slices.DeleteFunc(slices.Clone(voters), func(n NodeID) bool { return n == dead || !h.Alive(n) })
		turn := slices.Index(survivors, h.node)
		if turn < 0 {
			continue
		}
		campaigns++
		// Turns differ between groups, so that the new leaderships spread over the survivors.
		turn = (turn + int(g.id.hash()%uint32(len(survivors)))) % len(survivors)
		g.newCampaign(voters, turn, campaignGiveUp).start()
	}
	h.logger.Warn("peer is gone", "peer", dead, "why", why, "leaderless", campaigns)
}

// seekLeaders finds a leader for groups that no event helps. When a majority of a group's voters is
// alive and has heard no leader for a while, the voters stand for election in turn. It also ends
// the leadership of replicas that have lost their majority.
//
// The cost for a group with a leader is a few reads from memory each second.
func (h *Host) seekLeaders(ctx context.Context) {
	due := map[*Group]time.Time{} // when to stand for election in the groups without a leader
	var watch heldUp
	timers.Every(ctx, seekInterval, func() {
		if !watch.tick(seekInterval, h.timing) {
			return
		}
		now, before := time.Now(), due
		due = map[*Group]time.Time{}
		for _, g := range h.openGroups() {
			if g.raft.State() == hraft.Leader && !g.keepsMajority() {
				g.logger.Debug("lost the majority, stepping down")
				g.followNobody()
				continue
			}
			if g.hearsLeader() {
				continue
			}
			at, again := before[g]
			switch {
			case !again:
				at = now.Add(h.timing.Heartbeat / 2)
			case g.raft.State() != hraft.Leader && g.Leadership().Leader != NoNode:
				g.followNobody()
			}
			if !now.Before(at) && g.seekLeader() {
				at = now.Add(2 * h.timing.Heartbeat)
			}
			due[g] = at
		}
	})
}

// seekLeader makes this replica stand for election in its turn. It returns false if the replica has
// no vote, or if too few voters are alive.
func (g *Group) seekLeader() bool {
	voters := g.Voters()
	turn := slices.Index(voters, g.host.node)
	if turn < 0 || g.Joining() || !g.majorityAlive(voters) {
		return false
	}
	g.newCampaign(voters, turn, seekGiveUp).start()
	return true
}

// Campaign makes this replica stand for election at once. It does nothing if the replica leads
// already, has no vote yet, or could not append entries as the leader. There is no pre-vote, so a
// healthy leader would be deposed: call it only if the group has none.
func (g *Group) Campaign() { g.campaignAfter(0) }

// campaignAfter is Campaign for an election in a later term than the given one. It reports whether
// the replica stands.
func (g *Group) campaignAfter(term uint64) bool {
	if g.raft.State() == hraft.Leader || g.Joining() || !g.Votes() || g.disk.stalled() {
		return false
	}
	if g.disk.refusedWithin(refusalRest) && len(g.Voters()) > 1 {
		return false // another voter should lead
	}
	g.trans.campaign(g.raft, term)
	return true
}

// campaign makes the library stand for election at once, as a leadership transfer does. The
// election has a later term than after.
//
// A candidate would ignore that and go on waiting for votes, up to an election timeout. So it is
// made a follower first, by an append of a later term that names no leader.
func (t *groupTransport) campaign(r *hraft.Raft, after uint64) {
	header := hraft.RPCHeader{ProtocolVersion: hraft.ProtocolVersionMax}
	if term := r.CurrentTerm(); r.State() == hraft.Candidate || term < after {
		t.tell(&hraft.AppendEntriesRequest{RPCHeader: header, Term: max(term+1, after)})
	}
	t.tell(&hraft.TimeoutNowRequest{RPCHeader: header})
}

// tell passes a request to the library and ignores the answer. The request is dropped if the
// library's queue is full.
func (t *groupTransport) tell(request any) {
	select {
	case t.requests <- hraft.RPC{Command: request, RespChan: make(chan hraft.RPCResponse, 1)}:
	default:
	}
}

// hearsLeader reports whether this replica leads, or has recently heard from the leader.
func (g *Group) hearsLeader() bool { return g.heardLeader() != NoNode }

// heardLeader returns the leader that this replica hears, which may be this node, or NoNode. The
// library alone does not know that: it names a leader until it learns of another.
func (g *Group) heardLeader() NodeID {
	switch g.raft.State() {
	case hraft.Leader:
		if !g.disk.stalled() {
			return g.host.node
		}
	case hraft.Follower, hraft.Candidate: // a candidate that lost remains one, and follows the winner
		l, heard := g.Leadership().Leader, g.lastHeard()
		if l != NoNode && g.host.Alive(l) && g.leaderLost.before(heard) && time.Since(heard) < g.host.timing.Heartbeat {
			return l
		}
	}
	return NoNode
}

// lastHeard returns when this replica last heard from its leader.
func (g *Group) lastHeard() time.Time {
	contact := g.raft.LastContact()
	if at := g.heard.at.Load(); at != nil && at.After(contact) {
		return *at
	}
	return contact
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
