package operator

import (
	"context"
	"slices"

	"balsa/internal/rules/routing"
)

// QueueNames has the names by which clients of AMQP know queues, for the topics that are named otherwise.
type QueueNames map[string]routing.Name

// QueueNames asks only if one of the topics can have another name. If that fails, people see the
// names of the topics.
func (c *Cluster) QueueNames(ctx context.Context, topics ...string) QueueNames {
	names := QueueNames{}
	if !slices.ContainsFunc(topics, routing.IsDerived) {
		return names
	}
	topology, _ := routing.Describe(ctx, c.Client.Request)
	for q := range topology.Queues() {
		if topic := q.Name.Topic(); topic != q.Name.Name {
			names[topic] = q.Name
		}
	}
	return names
}

// Of returns the name and the virtual host of a topic's queue.
func (n QueueNames) Of(topic string) routing.Name {
	if name, ok := n[topic]; ok {
		return name
	}
	return routing.Name{VHost: routing.DefaultVHost, Name: topic}
}

// Label names a queue in a sentence.
func (n QueueNames) Label(topic string) string {
	name := n.Of(topic)
	if name.VHost == routing.DefaultVHost {
		return name.Name
	}
	return name.Name + " in vhost " + name.VHost
}
