package raft

import (
	"errors"
	"strings"
)

// SetUnreadable says whether some entries of the replica are damaged. It goes on voting and acknowledging,
// until Reconcile finds that the group can spare it for a rebuild.
func (g *Group) SetUnreadable(is bool) { g.unreadable.Store(is) }

// Unreadable returns the value of SetUnreadable.
func (g *Group) Unreadable() bool { return g.unreadable.Load() }

// fullCondition returns the condition of a replica that is no joiner.
func (g *Group) fullCondition() condition {
	if g.Unreadable() {
		return unreadable
	}
	return full
}

// suspectAfter has the chunk's records verified if the follower has refused them as malformed.
func (c *chunk) suspectAfter(err error) {
	if remote, ok := errors.AsType[*RemoteError](err); ok && strings.Contains(remote.Text, errFrame.Error()) {
		for _, r := range c.records.Ranges {
			r.Suspect()
		}
	}
}
