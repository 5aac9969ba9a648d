package raft

import (
	"container/list"
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// elections admits the elections of a node at the pace at which they finish. If all groups stood at
// once, each election would take longer than the others wait for it, and they would begin new ones.
type elections struct {
	// first is for replicas that have the first turn in their group, later for all others. A replica
	// that waits for another voter keeps its place. So it must not take one from those who can stand.
	first, later places
	opening      atomic.Int32 // calls of Host.Opening that have not ended
	// progress is when this node last opened a replica, won an election, or began to open replicas.
	progress moment
	claimed  moment // when a campaign last had to leave its election to another voter
}

// electionPlaces is how many elections a node runs at once in each queue. They share fsyncs and
// frames, so more would not finish sooner.
const electionPlaces = 128

// progressing reports whether the node gets on with its replicas and elections. Other voters wait
// only for such a node.
func (e *elections) progressing() bool {
	return e.progress.isSet() && !e.progress.longAgo(stallLimit)
}

// Opening tells the other nodes that this one is about to open replicas, until end is called. They
// hold back the elections of new and restarted groups meanwhile. So each group needs one election,
// which its preferred leader wins.
func (h *Host) Opening() (end func()) {
	h.elections.progress.set()
	h.elections.opening.Add(1)
	return sync.OnceFunc(func() { h.elections.opening.Add(-1) })
}

// places lets electionPlaces campaigns go on at once. The others wait in the order of their
// arrival, except that those for which clients wait come first. The zero value is ready.
type places struct {
	mu             sync.Mutex // guards the fields below
	taken          int
	wanted, others list.List // of *campaign
	waiting        map[*campaign]waiter
}

// waiter is a campaign that waits for a place.
type waiter struct {
	queue    *list.List
	element  *list.Element
	admitted chan struct{}
}

// enter waits for a place. If it returns true, the caller must call leave. It returns false if ctx
// has ended.
func (p *places) enter(ctx context.Context, c *campaign) bool {
	p.mu.Lock()
	if p.taken < electionPlaces {
		p.taken++
		p.mu.Unlock()
		return true
	}
	admitted := make(chan struct{})
	p.enqueue(c, admitted)
	p.mu.Unlock()
	select {
	case <-admitted:
		return true
	case <-ctx.Done():
	}
	p.mu.Lock()
	waits := p.dequeue(c) != nil
	p.mu.Unlock()
	if !waits {
		p.leave()
	}
	return false
}

// leave gives a place to the next campaign.
func (p *places) leave() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, queue := range []*list.List{&p.wanted, &p.others} {
		if front := queue.Front(); front != nil {
			next, _ := front.Value.(*campaign)
			close(p.dequeue(next))
			return
		}
	}
	p.taken--
	p.waiting = nil // a map does not shrink
}

// hurry moves a campaign that is wanted now ahead of those that are not.
func (p *places) hurry(c *campaign) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if admitted := p.dequeue(c); admitted != nil {
		p.enqueue(c, admitted)
	}
}

// enqueue makes c wait. The caller holds mu.
func (p *places) enqueue(c *campaign, admitted chan struct{}) {
	queue := &p.others
	if c.wanted.isSet() {
		queue = &p.wanted
	}
	if p.waiting == nil {
		p.waiting = map[*campaign]waiter{}
	}
	p.waiting[c] = waiter{queue, queue.PushBack(c), admitted}
}

// dequeue removes c, and returns the channel that admits it; nil if c does not wait. The caller
// holds mu.
func (p *places) dequeue(c *campaign) chan struct{} {
	w, waits := p.waiting[c]
	if !waits {
		return nil
	}
	w.queue.Remove(w.element)
	delete(p.waiting, c)
	return w.admitted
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

const (
	// yieldPatience bounds the time for which a campaign waits for other voters that make progress.
	yieldPatience = time.Minute
	// wantedPatience bounds the time for which clients wait only because a voter's node has not
	// opened its replica yet.
	wantedPatience = 3 * time.Second
)
