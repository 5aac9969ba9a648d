package amqpserver

import (
	"math"

	"balsa/internal/amqp"
	"balsa/internal/rules/kafkaerr"
	"balsa/internal/rules/routing"
	"balsa/internal/timers"
	"balsa/protocol/queue"
)

// backlog counts the messages of a queue that no consumer holds.
type backlog struct {
	ready  uint32
	hidden bool // some are delayed, or wait to become dead letters
}

func (b *backlog) add(n int64) { b.ready = uint32(min(int64(b.ready)+max(n, 0), math.MaxUint32)) }

// countWaiting returns the backlog of a queue. It waits through a failover.
func (c *conn) countWaiting(name routing.Name) (backlog, *amqp.Error) {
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
