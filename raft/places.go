package raft

import (
	"cmp"
	"container/list"
	"context"
	"sync"
)

// electionPlaces is how many elections a node runs at once in each queue. They share fsyncs and
// frames, so more would not finish sooner.
const electionPlaces = 128

// urgency orders the campaigns that wait for a place. The lowest comes first.
type urgency int

const (
	clientsWait urgency = iota
	leaderMissing
	justOpened
	urgencies
)

func (c *campaign) urgency() urgency {
	switch {
	case c.wanted.isSet():
		return clientsWait
	case c.awaitsOpening:
		return justOpened
	}
	return leaderMissing
}

// places lets a limited number of campaigns go on at once. The others wait in the order of their
// urgency, and then of their arrival. The zero value is ready.
type places struct {
	limit int // 0: electionPlaces

	mu      sync.Mutex // guards the fields below
	taken   int
	queues  [urgencies]list.List // of *campaign
	waiting map[*campaign]waiter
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
	if p.taken < cmp.Or(p.limit, electionPlaces) {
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
	for u := range urgencies {
		if front := p.queues[u].Front(); front != nil {
			next, _ := front.Value.(*campaign)
			close(p.dequeue(next))
			return
		}
	}
	p.taken--
	p.waiting = nil // a map does not shrink
}

// hasMoreUrgent reports whether a more urgent campaign than c waits for a place.
func (p *places) hasMoreUrgent(c *campaign) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for u := range c.urgency() {
		if p.queues[u].Len() > 0 {
			return true
		}
	}
	return false
}

// hurry moves a campaign that is wanted now ahead of all unwanted campaigns.
func (p *places) hurry(c *campaign) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if admitted := p.dequeue(c); admitted != nil {
		p.enqueue(c, admitted)
	}
}

// enqueue makes c wait. The caller holds mu.
func (p *places) enqueue(c *campaign, admitted chan struct{}) {
	queue := &p.queues[c.urgency()]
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
