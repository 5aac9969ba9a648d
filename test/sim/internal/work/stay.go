package work

import (
	"cmp"
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/test/sim/internal/plan"
)

// Stay connects to a node before its disk hangs, as clients do that leave only when they must. await returns
// an error unless they have left within plan.ClientFailover. One waits on its connection as librdkafka does.
// The other is franz-go with its default timeouts, which writes and reads a topic that the node leads.
func (c *Client) Stay(node Node, topic string) (await func() error, err error) {
	replicas := []int32{node.ID}
	for _, n := range c.Cluster.Nodes() {
		if n.ID != node.ID && len(replicas) < c.Plan.Replicas {
			replicas = append(replicas, n.ID)
		}
	}
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: topic, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}},
	}}
	if _, err := create.RequestWith(c.Ctx, c.Kafka()); err != nil {
		return nil, err
	}
	idle, err := c.dial.TCP(c.Ctx, node.Kafka)
	if err != nil {
		return nil, err
	}
	kafka := must(kgo.NewClient(kgo.SeedBrokers(c.brokers()...), kgo.Dialer(c.dial), kgo.DisableClientMetrics(),
		kgo.DefaultProduceTopic(topic), kgo.ConsumeTopics(topic)))
	before := echo(c.Ctx, kafka)
	return func() error {
		defer kafka.Close()
		ctx, cancel := context.WithTimeout(c.Ctx, plan.ClientFailover)
		defer cancel()
		context.AfterFunc(ctx, func() { _ = idle.Close() })
		if err := cmp.Or(before, echo(ctx, kafka), ctx.Err()); err != nil {
			return fmt.Errorf("franz-go stays at node %d: %w", node.ID, err)
		}
		if _, _ = idle.Read(make([]byte, 1)); ctx.Err() != nil {
			return fmt.Errorf("node %d keeps a connection", node.ID)
		}
		return nil
	}, nil
}

// echo writes a record, and reads it.
func echo(ctx context.Context, kafka *kgo.Client) error {
	if err := kafka.ProduceSync(ctx, kgo.StringRecord("echo")).FirstErr(); err != nil {
		return err
	}
	for ctx.Err() == nil {
		if kafka.PollFetches(ctx).NumRecords() > 0 {
			return nil
		}
	}
	return ctx.Err()
}
