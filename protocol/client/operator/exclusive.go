package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/routing"
)

// ExclusiveQueues returns the topics of the exclusive queues; none after an error.
func (c *Cluster) ExclusiveQueues(ctx context.Context) map[string]bool {
	topology, _ := routing.Describe(ctx, c.Client.Request)
	topics := map[string]bool{}
	for q := range topology.Queues() {
		if q.IsExclusive() {
			topics[q.Name.Topic()] = true
		}
	}
	return topics
}

// dropExclusive removes the exclusive queues from the metadata of all topics. Each has one replica on
// the node of its connection, and ends with that connection. So it is neither at risk nor to be moved.
func dropExclusive(ctx context.Context, broker kmsg.Requestor, metadata *kmsg.MetadataResponse) error {
	single := func(t kmsg.MetadataResponseTopic) bool {
		return !t.IsInternal && len(t.Partitions) == 1 && len(t.Partitions[0].Replicas) == 1
	}
	if !slices.ContainsFunc(metadata.Topics, single) {
		return nil
	}
	topology, err := routing.Describe(ctx, broker.Request)
	if errors.Is(err, routing.ErrUnsupported) {
		return nil
	} else if err != nil {
		return fmt.Errorf("look for exclusive queues: %w", err)
	}
	metadata.Topics = slices.DeleteFunc(metadata.Topics, func(t kmsg.MetadataResponseTopic) bool {
		return topology.Queue(text(t.Topic)).IsExclusive()
	})
	if !slices.ContainsFunc(metadata.Topics, single) {
		return nil
	}
	// The topology lacks a queue that has ended between the two requests.
	later, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, broker)
	if err != nil {
		return fmt.Errorf("read metadata: %w", err)
	}
	exists := make(map[[16]byte]bool, len(later.Topics))
	for _, t := range later.Topics {
		exists[t.TopicID] = true
	}
	metadata.Topics = slices.DeleteFunc(metadata.Topics, func(t kmsg.MetadataResponseTopic) bool {
		return single(t) && !exists[t.TopicID]
	})
	return nil
}
