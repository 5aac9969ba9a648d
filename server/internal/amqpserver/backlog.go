package amqpserver

import (
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"balsa/internal/amqp"
	"balsa/internal/rules/kafkaerr"
	"balsa/internal/rules/routing"
	"balsa/internal/timers"
	"balsa/protocol/queue"
	"balsa/raft"
	"balsa/server/cluster"
)

// backlog counts the messages of a queue that no consumer holds.
type backlog struct {
	ready  uint32
	hidden bool // some are delayed, or wait to become dead letters
}

func (b *backlog) add(n int64) { b.ready = uint32(min(int64(b.ready)+max(n, 0), math.MaxUint32)) }

// countDeclared is countWaiting for a declaration, which programs repeat often. It asks the leaders of the
// partitions itself, because the way through the group's coordinator takes two more round trips.
func (c *conn) countDeclared(name routing.Name) (backlog, *amqp.Error) {
	n, ok := c.askLeaders(name.Topic())
	if !ok {
		return c.countWaiting(name)
	}
	if c.server.state().Queue(name.Topic()) != nil { // its first declaration may have been interrupted
		c.server.listings.add(outboxKey{c.client, name.Topic()}, listing{})
	}
	return n, nil
}

// askLeaders returns the ready messages of a queue. ok is false unless the client may see the group,
// and each partition answers with the group's state.
func (c *conn) askLeaders(group string) (n backlog, ok bool) {
	s, image, rights := c.server, c.server.Machine.Image(), c.server.Rights(c.caller)
	if s.Resolver.Routing(image).Kind(group) != routing.QueueTopic || s.Contact.Isolated() ||
		!rights.May(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeGroup, group) ||
		!rights.May(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, group) {
		return n, false
	}
	var partitions []cluster.TopicPartition
	var confirming errgroup.Group
	for _, t := range c.topicsOf(image, group, kmsg.ACLOperationDescribe) {
		for i := range int32(len(t.Partitions)) {
			partitions = append(partitions, cluster.TopicPartition{Topic: t.ID, Partition: i})
			g := s.Replica(raft.GroupID{Topic: t.ID, Partition: i})
			if g == nil {
				continue
			}
			if l := g.Leadership(); l.Leader == raft.NodeID(s.Process.Node) { // this node may be cut off
				confirming.Go(func() error { return g.ConfirmLeadership(s.life, l.Epoch) })
			}
		}
	}
	ok = true
	for _, p := range s.Shares.Describe(s.life, group, false, partitions) {
		ok = ok && p.Err == nil && p.Start >= 0
		n.add(p.Lag - p.InFlight - p.Delayed)
	}
	return n, confirming.Wait() == nil && ok
}

// countWaiting returns the backlog of a queue. It waits through a failover.
func (c *conn) countWaiting(name routing.Name) (backlog, *amqp.Error) {
	if c.server.state().Queue(name.Topic()).IsExclusive() { // other queues are listed before declare-ok
		c.awaitListing(name.Topic())
	}
	var n backlog
	var err error
	timers.FollowLeader(c.alive, queue.DefaultPatience, func() bool {
		n, err = c.askForWaiting(name.Topic())
		return err != nil && queue.Temporary(err)
	})
	return n, queueError(name, err)
}

func (c *conn) askForWaiting(topic string) (n backlog, _ error) {
	ctx, queues := c.server.life, c.client.Queues
	if c.server.state().Kind(topic) == routing.StreamTopic {
		return c.countStored(topic)
	}
	groups, err := queues.Describe(ctx, topic)
	if err == nil && len(groups[topic][topic]) == 0 && c.server.state().Queue(topic) != nil {
		err = queues.Subscribe(ctx, topic, topic) // its declaration is under way, or was interrupted
	}
	if err != nil && !kafkaerr.IsDenied(err) {
		return n, err
	}
	if len(groups[topic][topic]) == 0 { // the client may not see the group
		return c.countStored(topic)
	}
	for _, partitions := range groups[topic] {
		for _, p := range partitions {
			if p.Err != nil {
				return n, p.Err
			}
			n.add(p.Lag - max(p.InFlight, 0) - max(p.Delayed, 0))
			n.hidden = n.hidden || p.Delayed > 0 || p.DeadLettering > 0
		}
	}
	return n, nil
}

func (c *conn) countStored(topic string) (n backlog, _ error) {
	stored, err := c.client.Queues.Stored(c.server.life, topic)
	for _, p := range stored {
		n.add(p.Messages)
	}
	return n, err
}
