package amqp

import (
	"context"
	"slices"
	"sync"
	"time"

	"balsa/internal/timers"
	"balsa/protocol/rules/routing"
	"balsa/server/metadata"
)

const (
	// followPause lets changes of the metadata gather, because each pass locks all connections. After a long
	// pass, the pause is followRest times as long as the pass.
	followPause = 20 * time.Millisecond
	followRest  = 20
	// contactInterval is how often the node checks its contact with the cluster.
	contactInterval = 500 * time.Millisecond
)

// Run does the work in the background until ctx ends. It rests until the cluster has a topology.
func (s *Server) Run(ctx context.Context) {
	if !s.awaitTopology(ctx) {
		return
	}
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { timers.Every(ctx, contactInterval, func() { s.checkContact(ctx) }) })
	running.Go(func() {
		sweeper := sweeper{
			own: s.Process, holds: s.holds, left: s.takeLeft,
			alive: s.Alive, ended: s.Push.Ended, hasLeader: s.HasLeader,
		}
		timers.Every(ctx, sweepInterval, func() { s.sweep(&sweeper) })
	})
	running.Go(func() { s.expireQueues(ctx) })
	for before := metadata.NewImage(); ctx.Err() == nil; {
		image, changed := s.Machine.Watch()
		begun := time.Now()
		touched, wasAway := touchedBetween(before, image), s.mayBeSwept()
		for _, c := range s.allConns() {
			c.follow(touched, wasAway)
		}
		before = image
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

// touchedBetween returns a function that says whether a queue may have changed between two images.
func touchedBetween(before, after *metadata.Image) func(topic string) bool {
	names, known := metadata.ChangedNames(before, after)
	if !known {
		return func(string) bool { return true }
	}
	slices.Sort(names)
	return func(topic string) bool {
		_, found := slices.BinarySearch(names, topic)
		return found
	}
}

// follow brings a connection up to date with the metadata of the touched queues.
func (c *conn) follow(touched func(topic string) bool, wasAway bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	image := c.server.Machine.Image() // under the lock, so that it has the connection's latest changes
	for topic := range c.exclusive {
		if !touched(topic) {
			continue
		}
		if q := image.Routing.Queue(topic); q == nil || q.Exclusive != c.id {
			if delete(c.exclusive, topic); wasAway {
				c.failLocked(errTakenForDead, 0)
			}
		}
	}
	for _, ch := range c.channels {
		for _, sub := range ch.consumers {
			if sub.subscribes || touched(sub.queue.Topic()) {
				sub.follow(image, wasAway)
			}
		}
		ch.checkAcks()
	}
}

// checkContact sends the clients of an isolated node to the other nodes. Its consumers would
// otherwise wait in silence.
func (s *Server) checkContact(ctx context.Context) {
	if s.Contact.Isolated() && s.Contact.Confirm(ctx) != nil && ctx.Err() == nil {
		s.closeAll(errIsolated)
	}
}
