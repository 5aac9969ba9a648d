package amqpserver

import (
	"cmp"
	"context"
	"time"

	"balsa/internal/amqp"
	"balsa/internal/rules/routing"
	"balsa/internal/timers"
	"balsa/internal/wire"
	"balsa/raft"
	"balsa/server/peer"
)

// releaseTime is how long an excluded declaration is repeated. The client that excludes it may just
// have disconnected.
const releaseTime = 250 * time.Millisecond

// declare is change for a queue or a consumer that another connection may exclude.
func (c *conn) declare(queue routing.Name, entry routing.Entry) (err *amqp.Error) {
	timers.FollowLeader(c.alive, releaseTime, func() bool {
		c.awaitSweep(queue.Topic())
		err = c.change(routing.Declare, entry)
		return routing.IsExcluded(err)
	})
	return err
}

// awaitSweep waits while only dead connections hold a queue. After a failover, a client would
// otherwise be locked out by its own earlier connection, or lose its auto-delete queue with its
// earlier consumer.
func (c *conn) awaitSweep(topic string) {
	timers.FollowLeader(c.alive, 2*deadAfter, func() bool { return c.server.abandoned(topic) })
}

// awaitExchangeSweep waits while an auto-delete exchange is about to go with its abandoned queues.
func (c *conn) awaitExchangeSweep(name routing.Name) {
	timers.FollowLeader(c.alive, 2*deadAfter, func() (doomed bool) {
		for b := range c.server.Machine.Image().Routing.BindingsFrom(name) {
			if doomed = !b.ToExchange && c.server.abandoned(b.Target().Topic()); !doomed {
				break
			}
		}
		return doomed
	})
}

// abandoned says whether a queue is locked or kept alive by dead connections only.
func (s *Server) abandoned(topic string) bool {
	topology := s.Machine.Image().Routing
	q := topology.Queue(topic)
	if q.IsExclusive() {
		return !s.exists(q.Exclusive)
	}
	for other := range topology.ConsumersOf(topic) {
		if matters := other.Exclusive || q != nil && q.AutoDelete; !matters || s.exists(other.ID) {
			return false
		}
	}
	return topology.InUse(topic)
}

// exists says whether the node of a holder confirms it.
func (s *Server) exists(h routing.Holder) bool {
	node := raft.NodeID(h.Process.Node)
	if !s.Alive(node) {
		return false
	}
	found, err := peer.Call(s.life, s.Peers, node, holdersService, holder(h))
	return err == nil && bool(found)
}

// holds says whether a connection or a consumer exists in this process.
func (s *Server) holds(h routing.Holder) bool { return s.connOf(h) != nil }

func (s *Server) connOf(h routing.Holder) *conn {
	if h.Process != s.Process {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return cmp.Or(s.conns[h.Number], s.consumers[h.Number])
}

// serveHolders confirms no connection that is closing, because its client may be back already.
func (s *Server) serveHolders(_ context.Context, _ raft.NodeID, h holder) (held, error) {
	c := s.connOf(routing.Holder(h))
	if c == nil {
		return false, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return held(c.writable()), nil
}

const holdersService peer.Service[holder, held] = peer.Holders

type (
	holder routing.Holder
	held   bool
)

// Fields implements peer.Message.
func (h *holder) Fields(f *peer.Fields) {
	f.Version(1)
	(*routing.Holder)(h).Fields((*wire.Fields)(f))
}

// Fields implements peer.Message.
func (h *held) Fields(f *peer.Fields) {
	f.Version(1)
	f.Bool((*bool)(h))
}
