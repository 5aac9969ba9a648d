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
	// campaignGiveUp ends a replica's attempts to be elected. seekLeaders starts new ones.
	campaignGiveUp = 30 * time.Second
	// seekInterval is how often seekLeaders checks all groups. seekGiveUp ends the attempts that it
	// starts.
	seekInterval = time.Second
	seekGiveUp   = 3 * time.Second
)

// CampaignIfLeaderless makes this replica stand for election if the group has no leader. Voters
// stand in turn, and the preferred leader is the first. On a cold start and in a new group this
// saves the wait for an election timeout. The election waits for voters whose nodes are still
// opening their replicas, see Host.Opening.
func (g *Group) CampaignIfLeaderless() {
	voters := g.Voters()
	turn := slices.Index(voters, g.host.node)
	if turn >= 0 && !g.hearsLeader() {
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
