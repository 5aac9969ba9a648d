package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"balsa/test/bench/measure"
)

// queueKind is a way to declare a queue.
type queueKind string

const (
	exclusiveQueue  queueKind = "exclusive"
	autoDeleteQueue queueKind = "auto-delete" // RabbitMQ keeps one copy of it
	quorumQueue     queueKind = "quorum"
)

func (k queueKind) declare(ch *amqp.Channel) (amqp.Queue, error) {
	if k == quorumQueue {
		return ch.QueueDeclare("idle-"+rand.Text(), true, false, false, false, amqp.Table{"x-queue-type": "quorum"})
	}
	return ch.QueueDeclare("", false, true, k == exclusiveQueue, false, nil)
}

// subscribe declares a new queue, binds it to amq.fanout and consumes it.
func (k queueKind) subscribe(ch *amqp.Channel) (string, <-chan amqp.Delivery, error) {
	queue, err := k.declare(ch)
	if err != nil {
		return "", nil, err
	}
	if err := ch.QueueBind(queue.Name, "", "amq.fanout", false, nil); err != nil {
		return "", nil, err
	}
	deliveries, err := ch.Consume(queue.Name, "", true, false, false, false, nil)
	return queue.Name, deliveries, err
}

// measureIdle declares queues one after another, on each node in turn. Each has a binding and a consumer.
func (k queueKind) measureIdle(ctx context.Context, s *amqpSettings, c *amqpCluster) ([]figure, error) {
	channels, err := c.dialAll() // they end with the cluster
	if err != nil {
		return nil, err
	}
	before, err := c.memoryAtRest(ctx, s)
	if err != nil {
		return nil, err
	}
	begin := time.Now()
	for i := 0; i < s.queues && ctx.Err() == nil; i++ {
		if _, _, err := k.subscribe(channels[i%len(channels)]); err != nil {
			return nil, fmt.Errorf("queue %d: %w", i+1, err)
		}
	}
	took := time.Since(begin)
	after, err := c.memoryAtRest(ctx, s)
	if err != nil {
		return nil, err
	}
	cores, err := busyCores(ctx, c.pids(), s.duration)
	row := fmt.Sprintf("%s %s queues, each bound and consumed: ", measure.Count(s.queues), k)
	return []figure{
		{row + "seconds to declare them", took.Seconds()},
		{row + "RSS added, MB", after - before},
		{row + "% of a core while idle", 100 * cores},
	}, err
}

// broadcasts measures the servers' processor time for messages to many exclusive queues. One
// connection has all of them.
func broadcasts(ctx context.Context, s *amqpSettings, c *amqpCluster) (figures []figure, err error) {
	const queues = 100
	err = c.onChannel(ctx, 0, func(ch *amqp.Channel) (err error) {
		names, consumers := make([]string, queues), make([]<-chan amqp.Delivery, queues)
		for i := range queues {
			if names[i], consumers[i], err = exclusiveQueue.subscribe(ch); err != nil {
				return err
			}
		}
		for _, size := range []int{200, 100_000} {
			each, err := c.broadcast(ctx, ch, consumers, measure.Payload()[:size], s.duration/4)
			if err != nil {
				return err
			}
			row := fmt.Sprintf("a broadcast of %s B to %d exclusive queues, CPU µs for each delivery",
				measure.Count(size), queues)
			figures = append(figures, figure{row, each.Seconds() * 1e6})
		}
		return deleteQueues(ch, names)
	})
	return figures, err
}

// broadcast publishes the next message when all consumers have the last one. It returns the servers'
// processor time for each delivery.
func (c *amqpCluster) broadcast(
	ctx context.Context, ch *amqp.Channel, consumers []<-chan amqp.Delivery, body []byte, length time.Duration,
) (time.Duration, error) {
	m, err := measure.Start(c.pids())
	if err != nil {
		return 0, err
	}
	delivered := 0
	for ; delivered == 0 || time.Since(m.Since) < length; delivered += len(consumers) {
		if err := ch.PublishWithContext(ctx, "amq.fanout", "", false, false, amqp.Publishing{Body: body}); err != nil {
			return 0, err
		}
		for _, deliveries := range consumers {
			if _, err := nextDelivery(ctx, deliveries); err != nil {
				return 0, err
			}
		}
	}
	_, cost, err := m.Stop()
	return cost.Server / time.Duration(delivered), err
}
