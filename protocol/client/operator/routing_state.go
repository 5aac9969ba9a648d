package operator

import (
	"context"

	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
)

// RoutingState returns the topology and the kinds of the topics, as far as the user may see them.
func (c *Cluster) RoutingState(ctx context.Context, queues *queue.Queues) (s routing.State, err error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	if s.Topology, err = routing.Describe(ctx, c.Client.Request); err != nil {
		return s, err
	}
	topics, err := c.Topics(ctx)
	if err != nil {
		return s, err
	}
	kinds := map[string]routing.TopicKind{}
	for _, t := range topics {
		kinds[t.Name] = routing.StreamTopic
	}
	names, err := queues.Names(ctx)
	for _, name := range names {
		kinds[name] = routing.QueueTopic
	}
	s.Kind = func(topic string) routing.TopicKind { return kinds[topic] }
	return s, err
}
