package raft

import (
	"cmp"
	"container/list"
	"context"
	"sync"
)

// electionSlots is how many elections a node runs at once in each queue. They share fsyncs and
// frames, so more would not finish sooner.
const electionSlots = 128

// urgency orders the campaigns that wait for a slot. The lowest comes first.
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

// electionSemaphore lets a limited number of campaigns go on at once. The others wait in the order
// of their urgency, and then of their arrival. The zero value is ready.
type electionSemaphore struct {
	limit int // 0: electionSlots

	mu      sync.Mutex // guards the fields below
	taken   int
	queues  [urgencies]list.List // of *campaign
	waiting map[*campaign]waiter
}

// waiter is a campaign that waits for a slot.
type waiter struct {
	queue    *list.List
	element  *list.Element
	admitted chan struct{}
}

// acquire waits for a slot. If it returns true, the caller must call release. It returns false if
// ctx has ended.
func (s *electionSemaphore) acquire(ctx context.Context, c *campaign) bool {
	s.mu.Lock()
	if s.taken < cmp.Or(s.limit, electionSlots) {
		s.taken++
		s.mu.Unlock()
		return true
	}
	admitted := make(chan struct{})
	s.enqueue(c, admitted)
	s.mu.Unlock()
	select {
	case <-admitted:
		return true
	case <-ctx.Done():
	}
	s.mu.Lock()
	waits := s.dequeue(c) != nil
	s.mu.Unlock()
	if !waits {
		s.release()
	}
	return false
}

// release gives a slot to the next campaign.
func (s *electionSemaphore) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for u := range urgencies {
		if front := s.queues[u].Front(); front != nil {
			next, _ := front.Value.(*campaign)
			close(s.dequeue(next))
			return
		}
	}
	s.taken--
	s.waiting = nil // a map does not shrink
}

// hasMoreUrgent reports whether a more urgent campaign than c waits for a slot.
func (s *electionSemaphore) hasMoreUrgent(c *campaign) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for u := range c.urgency() {
		if s.queues[u].Len() > 0 {
			return true
		}
	}
	return false
}

// hurry moves a campaign that is wanted now ahead of all unwanted campaigns.
func (s *electionSemaphore) hurry(c *campaign) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if admitted := s.dequeue(c); admitted != nil {
		s.enqueue(c, admitted)
	}
}

// enqueue makes c wait. The caller holds mu.
func (s *electionSemaphore) enqueue(c *campaign, admitted chan struct{}) {
	queue := &s.queues[c.urgency()]
	if s.waiting == nil {
		s.waiting = map[*campaign]waiter{}
	}
	s.waiting[c] = waiter{queue, queue.PushBack(c), admitted}
}

// dequeue removes c, and returns the channel that admits it; nil if c does not wait. The caller
// holds mu.
func (s *electionSemaphore) dequeue(c *campaign) chan struct{} {
	w, waits := s.waiting[c]
	if !waits {
		return nil
	}
	w.queue.Remove(w.element)
	delete(s.waiting, c)
	return w.admitted
}
