package amqp

import (
	"cmp"
	"context"
	"time"

	"balsa/internal/timers"
	"balsa/internal/wire"
	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/node/peer"
	"balsa/server/queue/push"
)

// releaseTime is how long an excluded declaration is repeated. The client that excludes it may just
// have disconnected.
const releaseTime = 250 * time.Millisecond

// sweepWait is how long a declaration waits for a sweep. A new controller may have to be elected first.
const sweepWait = 2 * push.LeaseTime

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
	timers.FollowLeader(c.alive, sweepWait, func() bool { return c.server.abandoned(topic) })
}

// awaitExchangeSweep waits while an auto-delete exchange is about to go with its abandoned queues.
func (c *conn) awaitExchangeSweep(name routing.Name) {
	timers.FollowLeader(c.alive, sweepWait, func() (doomed bool) {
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
		found, _ := s.exists(q.Exclusive)
		return !found
	}
	for other := range topology.ConsumersOf(topic) {
		if !other.Exclusive && (q == nil || !q.AutoDelete) {
			return false
		}
		// A durable queue outlasts a consumer whose node has failed.
		if found, answered := s.exists(other.ID); found || !answered && !other.Exclusive && q.Durable {
			return false
		}
	}
	return topology.InUse(topic)
}

// exists says whether the node of a holder confirms it.
func (s *Server) exists(h routing.Holder) (found, answered bool) {
	answer, err := peer.Call(s.life, s.Peers, raft.NodeID(h.Process.Node), holdersService, holder(h))
	return bool(answer), err == nil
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

// Fields implements wire.Message.
func (h *holder) Fields(f *wire.Fields) {
	f.Version(1)
	(*routing.Holder)(h).Fields(f)
}

// Fields implements wire.Message.
func (h *held) Fields(f *wire.Fields) {
	f.Version(1)
	f.Bool((*bool)(h))
}
