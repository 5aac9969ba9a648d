package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"balsa/test/internal/distance"
)

// distantClient is a client beside one node, while the nodes are far from each other. It repeats an
// operation without a pause, as a program with a loop does.
type distantClient struct {
	*amqpSettings

	channel *amqp.Channel
	queue   string // a quorum queue
}

// distantOperations times each operation at each node. It reports the quickest and the slowest node,
// because a client at the queue's leader saves a round trip.
func distantOperations(ctx context.Context, s *amqpSettings, c *amqpCluster) (figures []figure, err error) {
	name := c.newName("distance")
	if err := c.create(ctx, name, 1); err != nil {
		return nil, err
	}
	c.network.Set(distance.Layout{RoundTrip: s.roundTrip})
	for _, o := range []struct {
		name string
		time func(distantClient, context.Context) (distance.Times, error)
	}{
		{"a publish until its confirm", distantClient.confirms},
		{"prefetch 1, an ack until the next delivery", distantClient.deliveries}, // of those messages
		{"declaring a queue that exists", distantClient.declarations},
		{"a temporary queue with its consumer", distantClient.temporaries},
	} {
		var medians []float64
		for node := range c.urls {
			err := c.onChannel(ctx, node, func(ch *amqp.Channel) error {
				times, err := o.time(distantClient{s, ch, shardName(name, 0)}, ctx)
				medians = append(medians, float64(times.Median())/float64(s.roundTrip))
				return err
			})
			if err != nil {
				return nil, fmt.Errorf("%s at node %d: %w", o.name, node+1, err)
			}
		}
		row := fmt.Sprintf("%s, p50 in round trips of %v, ", o.name, s.roundTrip)
		figures = append(figures,
			figure{row + "quickest node", slices.Min(medians)}, figure{row + "slowest node", slices.Max(medians)})
	}
	c.network.Set(distance.Layout{})
	return figures, c.deleteQueues(ctx, []string{shardName(name, 0)})
}

// confirms also verifies the delay. It leaves the messages that deliveries needs.
func (d distantClient) confirms(ctx context.Context) (distance.Times, error) {
	if err := d.channel.Confirm(false); err != nil {
		return nil, err
	}
	times, err := distance.Time(ctx, 0, d.repeats+1, func() error {
		message := amqp.Publishing{DeliveryMode: amqp.Persistent, Body: make([]byte, latencySize)}
		confirm, err := d.channel.PublishWithDeferredConfirmWithContext(ctx, "", d.queue, false, false, message)
		if err == nil && !confirm.Wait() {
			err = errors.New("a message was not confirmed")
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return times, times.Verify(d.roundTrip)
}

func (d distantClient) deliveries(ctx context.Context) (distance.Times, error) {
	if err := d.channel.Qos(1, 0, false); err != nil {
		return nil, err
	}
	messages, err := d.channel.Consume(d.queue, "", false, false, false, false, nil)
	if err != nil {
		return nil, err
	}
	held, err := nextDelivery(ctx, messages)
	if err != nil {
		return nil, err
	}
	return distance.Time(ctx, 0, d.repeats, func() (err error) {
		if err = held.Ack(false); err == nil {
			held, err = nextDelivery(ctx, messages)
		}
		return err
	})
}

func (d distantClient) declarations(ctx context.Context) (distance.Times, error) {
	return distance.Time(ctx, 0, d.repeats, func() error { return declareQuorum(d.channel, d.queue) })
}

// temporaries deletes its queues, or their removal would overlap with the next node's turn.
func (d distantClient) temporaries(ctx context.Context) (distance.Times, error) {
	var names []string
	times, err := distance.Time(ctx, 0, d.repeats, func() error {
		queue, err := d.channel.QueueDeclare("", false, false, true, false, nil)
		if err == nil {
			names = append(names, queue.Name)
			_, err = d.channel.Consume(queue.Name, "", true, false, false, false, nil)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return times, deleteQueues(d.channel, names)
}

// nextDelivery waits at most a minute.
func nextDelivery(ctx context.Context, deliveries <-chan amqp.Delivery) (amqp.Delivery, error) {
	select {
	case d, ok := <-deliveries:
		if !ok {
			return d, errors.New("the consumer has ended without a message")
		}
		return d, nil
	case <-time.After(time.Minute):
		return amqp.Delivery{}, errors.New("no message came for a minute")
	case <-ctx.Done():
		return amqp.Delivery{}, ctx.Err()
	}
}
