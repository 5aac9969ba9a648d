package raft

import (
	"time"

	hraft "github.com/hashicorp/raft"
)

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
		if l != NoNode && g.host.hears(l) && g.leaderLost.before(heard) && time.Since(heard) < g.host.timing.Heartbeat {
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
