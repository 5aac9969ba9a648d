package raft

import (
	"sync"
	"sync/atomic"
)

// elections admits the elections of a node at the pace at which they finish. If all groups started
// elections at once, each election would take longer than the others wait for it, and they would
// begin new ones.
type elections struct {
	// first is for replicas with a candidacy, later for all others. A replica that waits
	// for another voter keeps its slot. So it must not take one from a candidate.
	first, later electionSemaphore
	metadata     electionSemaphore // the metadata group never waits for partitions
	opening      atomic.Int32      // calls of Host.Opening that have not ended
	// progress is when this node last opened a replica, won an election, or began to open replicas.
	progress moment
	awaited  moment // when a campaign last waited for another node that makes progress
	deferred moment // when a campaign last had to leave its election to another voter
}

// queueOf returns the queue in which a campaign waits for its next attempt.
func (e *elections) queueOf(c *campaign) *electionSemaphore {
	switch {
	case c.group.plog == nil:
		return &e.metadata
	case c.candidacy.isSet():
		return &e.first
	}
	return &e.later
}

// progressing reports whether the node makes progress with its replicas and elections. Other voters
// wait only for such a node.
func (e *elections) progressing() bool {
	return e.progress.isSet() && !e.progress.longAgo(stallLimit)
}

// advancing reports whether the queues of elections move, or wait for another node that is
// progressing.
func (e *elections) advancing() bool {
	return e.progressing() || e.awaited.isSet() && !e.awaited.longAgo(stallLimit)
}

// Opening tells the other nodes that this one is about to open replicas, until end is called. They
// hold back the elections of new and restarted groups meanwhile. So each group needs one election,
// which its preferred leader wins.
func (h *Host) Opening() (end func()) {
	h.elections.progress.set()
	h.elections.opening.Add(1)
	return sync.OnceFunc(func() { h.elections.opening.Add(-1) })
}

// Hurry says that a client waits for the group. If it has no leader, its election comes before
// those of other groups, on this node and on the other voters.
func (g *Group) Hurry() {
	c := g.campaign.Load()
	if c == nil || c.wanted.isSet() {
		return
	}
	c.wanted.set()
	g.host.elections.first.hurry(c)
	g.host.elections.later.hurry(c)
}
