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
	// campaignTimeout ends a replica's attempts to be elected. seekLeaders starts new ones.
	campaignTimeout = 30 * time.Second
	// seekInterval is how often seekLeaders checks all groups. seekTimeout ends the attempts that
	// it starts.
	seekInterval = time.Second
	seekTimeout  = 3 * time.Second
)

// CampaignIfLeaderless makes this replica start an election if the group has no leader. Voters try
// by rank, and the preferred leader is the first. On a cold start and in a new group this saves the
// wait for an election timeout. The election waits for voters whose nodes are still opening their
// replicas, see Host.Opening.
func (g *Group) CampaignIfLeaderless() {
	if g.ephemeral != nil {
		g.publish(g.Leadership())
		return
	}
	voters := g.Voters()
	rank := slices.Index(voters, g.host.node)
	if rank >= 0 && !g.hearsLeader() {
		c := g.newCampaign(voters, rank, campaignTimeout)
		c.awaitsOpening = g.plog != nil // the metadata tells a node which replicas to open
		c.start()
	}
}

// peerDied is called when a node is considered dead. In each group that hears no leader now, this
// node starts an election by its rank among the survivors, without waiting for an election
// timeout.
//
// A refused connection, or another process at the node's address, proves that the node is dead. If
// it only stopped answering, the other voters have to agree, see preVote.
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
		survivors := slices.DeleteFunc(slices.Clone(voters), func(n NodeID) bool { return n == dead || !h.hears(n) })
		rank := slices.Index(survivors, h.node)
		if rank < 0 {
			continue
		}
		campaigns++
		// Ranks differ between groups, so that the new leaderships spread over the survivors.
		rank = (rank + int(g.id.hash()%uint32(len(survivors)))) % len(survivors)
		g.newCampaign(voters, rank, campaignTimeout).start()
	}
	h.logger.Warn("peer is gone", "peer", dead, "why", why, "leaderless", campaigns)
}

// seekLeaders finds a leader for groups that no event helps. When a majority of a group's voters is
// alive and has heard no leader for a while, the voters start an election by rank. It also ends
// the leadership of replicas that have lost their majority.
//
// The cost for a group with a leader is a few reads from memory each second.
func (h *Host) seekLeaders(ctx context.Context) {
	due := map[*Group]time.Time{} // when to start an election in the groups without a leader
	var watch pauseDetector
	timers.Every(ctx, seekInterval, func() {
		if !watch.observe(seekInterval, h.timing) {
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

// seekLeader makes this replica start an election after the voters that rank before it. It returns
// false if the replica has no vote, or if too few voters are alive.
func (g *Group) seekLeader() bool {
	voters := g.Voters()
	rank := slices.Index(voters, g.host.node)
	if rank < 0 || g.Joining() || !g.majorityAlive(voters) {
		return false
	}
	g.newCampaign(voters, rank, seekTimeout).start()
	return true
}
