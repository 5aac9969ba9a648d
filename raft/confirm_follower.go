package raft

import (
	"context"
	"slices"

	"balsa/log"
)

// FollowedEpoch returns the epoch of the leader that this replica follows. ok says that the replica
// has not voted in a later epoch, as its answer to a heartbeat would. A joiner cannot know that.
func (g *Group) FollowedEpoch() (_ log.Epoch, ok bool) {
	l := g.Leadership()
	if l.Leader == NoNode || l.Leader == g.host.node || g.Joining() || g.host.withdrawn.Load() {
		return l.Epoch, false
	}
	return l.Epoch, g.trans.ctx.Err() == nil && g.raft.CurrentTerm() == uint64(l.Epoch)
}

// ConfirmLeadershipFor is ConfirmLeadership for the read of a follower, which has got epoch from
// FollowedEpoch after its read began. It returns nil if no later epoch had a leader when that read
// began. If the follower and this replica are a majority, it needs no round trip.
func (g *Group) ConfirmLeadershipFor(ctx context.Context, epoch log.Epoch, follower NodeID) error {
	voters := g.Voters()
	both := follower != g.host.node && slices.Contains(voters, follower) && slices.Contains(voters, g.host.node)
	if both && 2 > len(voters)/2 && g.leadsIn(epoch) && !g.disk.stalled() {
		return nil
	}
	return g.ConfirmLeadership(ctx, epoch)
}
