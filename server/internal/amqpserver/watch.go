package amqpserver

import (
	"context"
	"sync"
	"time"

	"balsa/internal/amqp"
	"balsa/internal/rules/routing"
	"balsa/internal/timers"
)

const (
	// followPause lets changes of the metadata gather, because each pass visits all consumers. After a long
	// pass, the pause is followRest times as long as the pass.
	followPause = 20 * time.Millisecond
	followRest  = 20
	// contactInterval is how often the node checks its contact with the cluster.
	contactInterval = 500 * time.Millisecond
	// awayMemory is how long after an absence the node may still learn that it was swept.
	awayMemory = 10 * time.Second
)

var errTakenForDead = amqp.Errorf(amqp.ConnectionForced,
	"this node was cut off, and the cluster has ended its consumers and exclusive queues")

// Run does the work in the background until ctx ends. It rests until the cluster has a topology.
func (s *Server) Run(ctx context.Context) {
	if !s.awaitTopology(ctx) {
		return
	}
	var running sync.WaitGroup
	defer running.Wait()
	p := presence{checked: time.Now()}
	running.Go(func() { timers.Every(ctx, contactInterval, func() { s.checkContact(ctx, &p) }) })
	running.Go(func() {
		sweeper := sweeper{alive: s.Alive, refuses: s.Refuses, own: s.Process, holds: s.holds, hasLeader: s.HasLeader}
		timers.Every(ctx, sweepInterval, func() { s.sweep(&sweeper) })
	})
	running.Go(func() { s.expireQueues(ctx) })
	for ctx.Err() == nil {
		_, changed := s.Machine.Watch()
		begun := time.Now()
		wasAway := p.wasAway(begun)
		for _, c := range s.allConns() {
			c.follow(wasAway)
		}
		timers.Sleep(ctx, max(followPause, followRest*time.Since(begun)))
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// awaitTopology returns false if ctx ends before the cluster has a topology.
func (s *Server) awaitTopology(ctx context.Context) bool {
	for {
		image, changed := s.Machine.Watch()
		if image.Routing != (routing.Topology{}) {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

// follow brings a connection up to date with the metadata.
func (c *conn) follow(wasAway bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	image := c.server.Machine.Image() // under the lock, so that it has the connection's latest changes
	for topic := range c.exclusive {
		if q := image.Routing.Queue(topic); q == nil || q.Exclusive != c.id {
			if delete(c.exclusive, topic); wasAway {
				c.failLocked(errTakenForDead, 0)
			}
		}
	}
	for _, ch := range c.channels {
		for _, sub := range ch.consumers {
			sub.follow(image, wasAway)
		}
		ch.checkAcks()
	}
}

// checkContact sends the clients of an isolated node to the other nodes. Its consumers would
// otherwise wait in silence.
func (s *Server) checkContact(ctx context.Context, p *presence) {
	if !s.Contact.Isolated() {
		p.note(time.Now())
	} else if s.Contact.Confirm(ctx) != nil && ctx.Err() == nil {
		s.closeAll(errIsolated)
	}
}

// presence knows whether the node was paused or cut off lately. Then a consumer that has left the
// topology may have been swept. That closes its connection, because clients recover from that, but
// not from a cancelled consumer.
type presence struct {
	mu                sync.Mutex // guards the fields below
	checked, returned time.Time
}

// note notes that the node is in contact.
func (p *presence) note(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.Sub(p.checked) > deadAfter/2 {
		p.returned = now
	}
	p.checked = now
}

func (p *presence) wasAway(now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return now.Sub(p.checked) > deadAfter/2 || now.Sub(p.returned) < awayMemory
}
