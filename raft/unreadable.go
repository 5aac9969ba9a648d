package raft

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"balsa/internal/wire"
	"balsa/raft/internal/link"
)

// An unreadable replica cannot read some of its older entries. It goes on voting and acknowledging, until
// Reconcile finds that the group can spare it for a rebuild.

const (
	// noticeAge is how long a node remembers that a replica is unreadable.
	noticeAge     = 15 * time.Second
	noticeTimeout = time.Second
)

// notices has the replicas that were reported as unreadable, and when.
type notices struct {
	mu sync.Mutex
	at map[notice]time.Time // guarded by mu
}

type notice struct {
	group GroupID
	node  NodeID
}

func (n *notices) add(one notice) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.at == nil {
		n.at = map[notice]time.Time{}
	}
	n.at[one] = time.Now()
}

// SetUnreadable says whether this replica is unreadable, and if so tells all voters. Repeat it every few
// seconds while it is.
func (g *Group) SetUnreadable(ctx context.Context, is bool) {
	if g.unreadable.Store(is); !is {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, noticeTimeout)
	defer cancel()
	request := wire.Append(nil, &memberRequest{op: memberUnreadable, group: g.id})
	var wg sync.WaitGroup
	for _, n := range g.Voters() {
		wg.Go(func() { _, _ = g.host.Call(ctx, n, memberService, request) })
	}
	wg.Wait()
}

// Unreadable returns the value of SetUnreadable.
func (g *Group) Unreadable() bool { return g.unreadable.Load() }

// ReadsLess reports whether the replica on a node is unreadable, and this one is not.
func (g *Group) ReadsLess(node NodeID) bool {
	n := &g.host.notices
	n.mu.Lock()
	defer n.mu.Unlock()
	return !g.Unreadable() && time.Since(n.at[notice{g.id, node}]) < noticeAge
}

// WithUnreadable returns the groups that have had an unreadable replica in the last seconds.
func (h *Host) WithUnreadable() map[GroupID]bool {
	n, groups := &h.notices, map[GroupID]bool{}
	n.mu.Lock()
	defer n.mu.Unlock()
	maps.DeleteFunc(n.at, func(_ notice, at time.Time) bool { return time.Since(at) >= noticeAge })
	for one := range n.at {
		groups[one.group] = true
	}
	return groups
}

// fullCondition returns the condition of a replica that is no joiner.
func (g *Group) fullCondition() condition {
	if g.Unreadable() {
		return unreadable
	}
	return full
}

// suspectAfter has the chunk's records verified if the follower has refused them as malformed.
func (c *chunk) suspectAfter(err error) {
	if remote, ok := errors.AsType[*RemoteError](err); ok && errors.Is(remote, link.ErrMalformed) {
		for _, r := range c.records.Ranges {
			r.Suspect()
		}
	}
}
