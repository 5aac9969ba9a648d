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
	// followPause lets changes of the topology gather, because each pass visits all connections.
	followPause = 20 * time.Millisecond
	// contactInterval is how often the node checks its contact with the cluster.
	contactInterval = 500 * time.Millisecond
	// awayMemory is how long after an absence the node may still learn that it was swept.
	awayMemory = 10 * time.Second
)

var errTakenForDead = amqp.Errorf(amqp.ConnectionForced,
	"this node was cut off, and the cluster has ended its consumers and exclusive queues")

// Run does the work in the background until ctx ends. It rests until the cluster has a topology.
func (s *Server) Run(ctx context.Context) {
	if _, ok := s.nextTopology(ctx, routing.Topology{}); !ok {
		return
	}
	var running sync.WaitGroup
	defer running.Wait()
	p := presence{checked: time.Now()}
	running.Go(func() { timers.Every(ctx, contactInterval, func() { s.checkContact(ctx, &p) }) })
	running.Go(func() {
		sweeper := sweeper{alive: s.Alive, own: s.Process, holds: s.holds, hasLeader: s.HasLeader}
		timers.Every(ctx, sweepInterval, func() { s.sweep(&sweeper) })
	})
	for seen, ok := (routing.Topology{}), true; ok && timers.Sleep(ctx, followPause); {
		seen, ok = s.nextTopology(ctx, seen)
		wasAway := p.wasAway(time.Now())
		for _, c := range s.allConns() {
			c.follow(wasAway)
		}
	}
}

// nextTopology waits for a topology that differs from seen. ok is false if ctx ends first.
func (s *Server) nextTopology(ctx context.Context, seen routing.Topology) (_ routing.Topology, ok bool) {
	for {
		image, changed := s.Machine.Watch()
		if image.Routing != seen {
			return image.Routing, true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return seen, false
		}
	}
}

// follow brings a connection up to date with the topology.
func (c *conn) follow(wasAway bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for topic := range c.exclusive {
		if q := c.server.Machine.Image().Routing.Queue(topic); q == nil || q.Exclusive != c.id {
			if delete(c.exclusive, topic); wasAway {
				c.failLocked(errTakenForDead, 0)
			}
		}
	}
	for _, ch := range c.channels {
		for _, sub := range ch.consumers {
			sub.follow(wasAway)
		}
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
