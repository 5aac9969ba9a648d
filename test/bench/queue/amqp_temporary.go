package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

// temporaryQueues uses one temporary queue after another, on each node in turn.
func temporaryQueues(ctx context.Context, s *amqpSettings, c *amqpCluster) (_ []figure, err error) {
	channels := make([]*amqp.Channel, len(c.urls)) // they end with the cluster
	for i := range c.urls {
		if _, channels[i], err = c.dial(i); err != nil {
			return nil, err
		}
	}
	var samples []time.Duration
	begin := time.Now().Add(s.duration / 10) // after the warm-up
	for i := 0; time.Since(begin) < s.duration; i++ {
		took, err := useTemporaryQueue(ctx, channels[i%len(channels)])
		if err != nil {
			return nil, fmt.Errorf("temporary queue %d: %w", i+1, err)
		}
		if time.Now().After(begin) {
			samples = append(samples, took)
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
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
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
	select {
	case _, ok := <-deliveries:
		if !ok {
			return 0, errors.New("the consumer has ended without a message")
		}
	case <-ctx.Done():
		return 0, fmt.Errorf("wait for the message: %w", ctx.Err())
	}
	took := time.Since(begin)
	_, err = ch.QueueDelete(queue.Name, false, false, false)
	return took, err
}
