package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

// temporaryQueues uses one temporary queue after another, on each node in turn.
func temporaryQueues(ctx context.Context, s *amqpSettings, c *amqpCluster) ([]figure, error) {
	var samples []time.Duration
	length := s.duration / time.Duration(len(c.urls))
	for node := range c.urls {
		err := c.onChannel(ctx, node, func(ch *amqp.Channel) error {
			for begin := time.Now().Add(length / 10); time.Since(begin) < length; { // after the warm-up
				took, err := useTemporaryQueue(ctx, ch)
				if err != nil {
					return err
				}
				if time.Now().After(begin) {
					samples = append(samples, took)
				}
			}
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("temporary queue at node %d: %w", node+1, err)
		}
	}
	slices.Sort(samples)
	return []figure{
		{"temporary queue until its first delivery, median, ms", percentile(samples, 50)},
		{"temporary queue until its first delivery, p99, ms", percentile(samples, 99)},
	}, nil
}

// useTemporaryQueue returns the time to declare, bind and consume an exclusive queue, and to get a
// message through it. Then it deletes the queue.
func useTemporaryQueue(ctx context.Context, ch *amqp.Channel) (time.Duration, error) {
	begin := time.Now()
	queue, err := ch.QueueDeclare("", false, false, true, false, nil)
	if err != nil {
		return 0, err
	}
	if err := ch.QueueBind(queue.Name, queue.Name, "amq.direct", false, nil); err != nil {
		return 0, err
	}
	deliveries, err := ch.Consume(queue.Name, "", true, false, false, false, nil)
	if err != nil {
		return 0, err
	}
	if err := ch.PublishWithContext(ctx, "amq.direct", queue.Name, false, false, amqp.Publishing{}); err != nil {
		return 0, err
	}
	if _, err := nextDelivery(ctx, deliveries); err != nil {
		return 0, err
	}
	took := time.Since(begin)
	_, err = ch.QueueDelete(queue.Name, false, false, false)
	return took, err
}
