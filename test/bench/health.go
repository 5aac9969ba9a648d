package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/test/bench/measure"
)

// health tells by Kafka's requests whether topics are healthy: every node names a leader and a full
// ISR for each partition, and each leader answers ListOffsets. Metadata alone is not enough,
// because after a restart it can name the leaders of before.
//
// The requests go straight to the nodes, so the client's caches and backoffs add no time.
type health struct {
	nodes      map[int32]*kgo.Broker
	client     *kgo.Client
	topics     []string
	partitions int // of each topic
}

// healthTimeout is how long a node may take to answer.
const healthTimeout = 30 * time.Second

func (p *peer) newHealth(topics []string, partitions int) (*health, error) {
	cl, err := p.client(kgo.RequestTimeoutOverhead(healthTimeout))
	if err != nil {
		return nil, err
	}
	h := &health{nodes: map[int32]*kgo.Broker{}, client: cl, topics: topics, partitions: partitions}
	for i, seed := range cl.SeedBrokers() {
		h.nodes[p.cluster.Nodes[i].ID] = seed
	}
	return h, nil
}

func (h *health) close() { h.client.Close() }

// wait returns when the topics are healthy, when ctx ends, or when fatal returns an error.
func (h *health) wait(ctx context.Context, fatal func() error) error {
	for {
		begun := time.Now()
		why := h.check(ctx)
		if why == nil {
			return nil
		}
		if err := fatal(); err != nil {
			return err
		}
		// The checks take processor time from the nodes, so a long check has a long pause.
		if err := measure.Sleep(ctx, min(max(4*time.Since(begun), 100*time.Millisecond), time.Second)); err != nil {
			return errors.Join(err, why)
		}
	}
}

// check returns the reason why the topics are not healthy.
func (h *health) check(ctx context.Context) error {
	var seen *kmsg.MetadataResponse
	for id, node := range h.nodes {
		var err error
		if seen, err = h.metadata(ctx, node); err != nil {
			return fmt.Errorf("node %d: %w", id, err)
		}
		if n, all := replicated(seen, len(h.nodes)), len(h.topics)*h.partitions; n != all {
			return fmt.Errorf("node %d: %d of %d partitions have a leader and a full ISR", id, n, all)
		}
	}
	answered := 0
	for id, node := range h.nodes {
		offsets, err := listOffsets(seen, id).RequestWith(ctx, node)
		if err != nil {
			return fmt.Errorf("node %d: list offsets: %w", id, err)
		}
		for _, topic := range offsets.Topics {
			for _, p := range topic.Partitions {
				if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
					return fmt.Errorf("node %d: list offsets of %s/%d: %w", id, topic.Topic, p.Partition, err)
				}
				answered++
			}
		}
	}
	if all := len(h.topics) * h.partitions; answered != all {
		return fmt.Errorf("the leaders of %d of %d partitions answer", answered, all)
	}
	return nil
}

func (h *health) metadata(ctx context.Context, node *kgo.Broker) (*kmsg.MetadataResponse, error) {
	request := kmsg.NewPtrMetadataRequest()
	for _, topic := range h.topics {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	return request.RequestWith(ctx, node)
}

// replicated counts the partitions that have a leader and so many replicas in their ISR.
func replicated(m *kmsg.MetadataResponse, replicas int) (n int) {
	for _, topic := range m.Topics {
		for _, p := range topic.Partitions {
			if p.ErrorCode == 0 && p.Leader >= 0 && len(p.ISR) == replicas {
				n++
			}
		}
	}
	return n
}

// listOffsets returns a request for the high watermarks of the partitions that a node leads.
func listOffsets(m *kmsg.MetadataResponse, leader int32) *kmsg.ListOffsetsRequest {
	const latest = -1
	request := kmsg.NewPtrListOffsetsRequest()
	for _, topic := range m.Topics {
		led := kmsg.ListOffsetsRequestTopic{Topic: *topic.Topic}
		for _, p := range topic.Partitions {
			if p.Leader == leader {
				led.Partitions = append(led.Partitions, kmsg.ListOffsetsRequestTopicPartition{
					Partition: p.Partition, CurrentLeaderEpoch: p.LeaderEpoch, Timestamp: latest, MaxNumOffsets: 1,
				})
			}
		}
		if len(led.Partitions) > 0 {
			request.Topics = append(request.Topics, led)
		}
	}
	return request
}

// meanEpoch returns the mean leader epoch of the partitions, from the first node that knows any.
func (h *health) meanEpoch(ctx context.Context) (float64, error) {
	errs := []error{errors.New("no node knows the leader epochs")}
	for _, node := range h.client.SeedBrokers() {
		m, err := h.metadata(ctx, node)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		sum, n := 0.0, 0.0
		for _, topic := range m.Topics {
			for _, p := range topic.Partitions {
				if p.LeaderEpoch >= 0 {
					sum, n = sum+float64(p.LeaderEpoch), n+1
				}
			}
		}
		if n > 0 {
			return sum / n, nil
		}
	}
	return 0, errors.Join(errs...)
}
