package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/keylimit"
	"balsa/test/harness"
	"balsa/test/internal/distance"
)

// balsa runs three nodes with default settings: a record is acknowledged after a majority has
// fsynced it. A queue is one topic with a partition for each shard, and a share group. The members
// acknowledge handled messages with their next fetch.
type balsa struct {
	*harness.Cluster

	keys    int               // each message has one of so many keys; 0: none
	fair    bool              // the keys take turns
	amqp    bool              // the nodes serve AMQP
	network *distance.Network // between the nodes; nil: they connect directly
}

// startBalsa starts the nodes of b. An empty binary means the one of this checkout.
func startBalsa(ctx context.Context, dir, binary string, b *balsa) (_ system, err error) {
	if binary == "" {
		if binary, err = harness.Build(dir); err != nil {
			return nil, err
		}
	}
	cluster, err := harness.New(harness.Options{
		Binary: binary, Dir: dir, Nodes: 3, AMQP: b.amqp, Flags: []string{"--log-level", "warn"},
	})
	if err != nil {
		return nil, err
	}
	if err := b.network.Separate(cluster); err != nil {
		return nil, err
	}
	if err := cluster.Start(ctx); err != nil {
		return nil, errors.Join(err, cluster.Close())
	}
	b.Cluster = cluster
	return b, nil
}

func (b *balsa) pids() []int { return b.PIDs() }

func (b *balsa) stop() error { return b.Close() }

func (b *balsa) create(ctx context.Context, queue string, shards int) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.Addresses()...))
	if err != nil {
		return err
	}
	defer cl.Close()
	policy := "ack"
	if _, err := kadm.NewClient(cl).CreateTopic(ctx, int32(shards), 3, map[string]*string{"cleanup.policy": &policy}, queue); err != nil {
		return fmt.Errorf("create topic: %w", err)
	}
	if b.fair {
		return makeFair(ctx, cl, groupOf(queue))
	}
	return nil
}

func groupOf(queue string) string { return queue + "-workers" }

func makeFair(ctx context.Context, cl *kgo.Client, group string) error {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: keylimit.ConfigFair, Value: new("true")}},
	}}
	resp, err := req.RequestWith(ctx, cl)
	if err == nil {
		err = kerr.ErrorForCode(resp.Resources[0].ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("set %s: %w", keylimit.ConfigFair, err)
	}
	return nil
}

type balsaProducer struct {
	client *kgo.Client
	keys   [][]byte
}

func (b *balsa) producer(ctx context.Context, queue string, _, inFlight int) (producer, error) {
	partitioner := kgo.RoundRobinPartitioner()
	if b.keys > 0 {
		partitioner = kgo.StickyKeyPartitioner(nil)
	}
	cl, err := kgo.NewClient(
		kgo.SeedBrokers(b.Addresses()...), kgo.DefaultProduceTopic(queue), kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordPartitioner(partitioner),
		kgo.MaxBufferedRecords(inFlight), kgo.ProducerLinger(0), kgo.UnknownTopicRetries(-1),
	)
	if err != nil {
		return nil, err
	}
	// The group must exist before the first message. The other systems also open their consumers
	// first.
	_, _, err = cl.ProducerID(ctx)
	if err := errors.Join(err, cl.EnsureProduceConnectionIsOpen(ctx)); err != nil {
		cl.Close()
		return nil, err
	}
	p := &balsaProducer{client: cl}
	for i := range b.keys {
		p.keys = append(p.keys, fmt.Appendf(nil, "tenant-%d", i))
	}
	return p, nil
}

func (p *balsaProducer) send(ctx context.Context, body []byte, confirmed func(error)) error {
	r := &kgo.Record{Value: body}
	if len(p.keys) > 0 {
		r.Key = p.keys[rand.IntN(len(p.keys))]
	}
	p.client.Produce(ctx, r, func(_ *kgo.Record, err error) { confirmed(err) })
	return ctx.Err()
}

func (p *balsaProducer) flush(ctx context.Context) error { return p.client.Flush(ctx) }

func (p *balsaProducer) close() error {
	p.client.Close()
	return nil
}

type balsaConsumer struct {
	client *kgo.Client
	stop   context.CancelFunc
	done   sync.WaitGroup

	mu  sync.Mutex
	err error // guarded by mu; the first acknowledgement that failed
}

func (b *balsa) consumer(ctx context.Context, queue string, w work, handle func([]byte)) (consumer, error) {
	c := &balsaConsumer{}
	maxWait := 5 * time.Second // the client's default
	if !w.rest {
		maxWait = 100 * time.Millisecond // the client holds acknowledgements back while one of its fetches waits
	}
	cl, err := kgo.NewClient(
		kgo.SeedBrokers(b.Addresses()...), kgo.ShareGroup(groupOf(queue)), kgo.ConsumeTopics(queue),
		// This limits handled and buffered messages together.
		kgo.ShareMaxRecords(int32(max(w.inFlight/2, 1))), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.FetchMaxWait(maxWait),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			if err := results.Error(); err != nil {
				c.mu.Lock()
				c.err = errors.Join(c.err, err)
				c.mu.Unlock()
			}
		}),
	)
	if err != nil {
		return nil, err
	}
	c.client = cl
	ctx, c.stop = context.WithCancel(ctx)
	c.done.Go(func() {
		for ctx.Err() == nil {
			fetches := cl.PollRecords(ctx, w.inFlight)
			fetches.EachRecord(func(r *kgo.Record) { handle(r.Value) })
		}
	})
	return c, nil
}

func (c *balsaConsumer) finish(ctx context.Context) error {
	c.stop()
	c.done.Wait()
	c.client.MarkAcks(kgo.AckAccept)
	err := c.client.FlushAcks(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	return errors.Join(err, c.err)
}

func (c *balsaConsumer) close() error {
	c.client.Close()
	return nil
}
