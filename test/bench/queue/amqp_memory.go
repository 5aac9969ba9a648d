package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	amqp "github.com/rabbitmq/amqp091-go"

	"balsa/test/bench/measure"
	"balsa/test/harness"
)

// memoryAtRest waits for half of the duration, and returns the summed RSS of the nodes in MB.
func (c *amqpCluster) memoryAtRest(ctx context.Context, s *amqpSettings) (float64, error) {
	if err := measure.Sleep(ctx, s.duration/2); err != nil {
		return 0, err
	}
	bytes, err := harness.Memory(c.pids()...)
	return float64(bytes) / 1e6, err
}

func backlogMemory(ctx context.Context, s *amqpSettings, c *amqpCluster) ([]figure, error) {
	if _, err := c.perfTest(ctx, "backlog", fmt.Sprint("-qpt 1 -y 0 -c 1000 --pmessages ", s.messages)); err != nil {
		return nil, err
	}
	memory, err := c.memoryAtRest(ctx, s)
	if err != nil {
		return nil, err
	}
	conn, ch, err := c.dial(0)
	if err != nil {
		return nil, err
	}
	queue, err := ch.QueueDeclarePassive("backlog-1", true, false, false, false, nil)
	if err := errors.Join(err, conn.Close()); err != nil {
		return nil, err
	}
	if queue.Messages != s.messages {
		return nil, fmt.Errorf("the queue has %d messages, want %d", queue.Messages, s.messages)
	}
	return []figure{{"RSS of all nodes with " + measure.Count(s.messages) + " waiting messages, MB", memory}}, nil
}

// connectionMemory spreads connections over the nodes. Each has one channel, and sends heartbeats.
func connectionMemory(ctx context.Context, s *amqpSettings, c *amqpCluster) ([]figure, error) {
	before, err := c.memoryAtRest(ctx, s)
	if err != nil {
		return nil, err
	}
	conns := make([]*amqp.Connection, s.connections) // they end with the cluster
	for i := range conns {
		conns[i], _, err = c.dial(i)
		if err := errors.Join(err, ctx.Err()); err != nil {
			return nil, fmt.Errorf("connection %d: %w", i+1, err)
		}
	}
	after, err := c.memoryAtRest(ctx, s)
	if slices.ContainsFunc(conns, (*amqp.Connection).IsClosed) {
		return nil, errors.New("an idle connection was closed")
	}
	return []figure{{"RSS added by " + measure.Count(s.connections) + " idle connections, MB", after - before}}, err
}
