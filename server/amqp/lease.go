package amqp

import (
	"time"

	"balsa/protocol/amqp"
	"balsa/raft"
	"balsa/server/queue/push"
)

// The node's lease (package push) keeps its consumers, exclusive queues and reply addresses alive.

var errTakenForDead = amqp.Errorf(amqp.ConnectionForced,
	"this node was cut off, and the cluster has ended its consumers and exclusive queues")

// keepLease has the node renew its lease until the connection ends.
func (c *conn) keepLease() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.releaseLease == nil {
		c.releaseLease = c.server.Push.Keep()
	}
}

// mayBeSwept says whether the controller may have ended the node's lease lately. A consumer or an exclusive
// queue that has left the topology then closes its connection, because clients recover from that, but not
// from a cancelled consumer.
func (s *Server) mayBeSwept() bool {
	l, _ := s.Machine.WatchLeadership()
	return s.Push.InDoubt(l.Leader)
}

// outlastedLease says whether the output has deliveries from before a pause of this process, during which
// other nodes may have delivered them again. The caller holds c.mu.
func (c *conn) outlastedLease() bool {
	s, since := c.server, c.output.delivered
	return !since.IsZero() && time.Since(since) >= push.LeaseTime && len(s.Push.Image().Brokers) > 1 &&
		!s.Push.Lasted(raft.NodeID(s.Process.Node), since)
}
