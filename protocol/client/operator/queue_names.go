package operator

import (
	"context"
	"slices"

	"balsa/protocol/rules/routing"
)

// QueueNames has the names by which clients of AMQP know queues, for the topics that are named otherwise.
type QueueNames map[string]routing.Name

// QueueNames asks only if one of the topics can have another name. If that fails, people see the
// names of the topics.
func (c *Cluster) QueueNames(ctx context.Context, topics ...string) QueueNames {
	names := QueueNames{}
	derived := slices.DeleteFunc(slices.Clone(topics), func(topic string) bool { return !routing.IsDerived(topic) })
	if len(derived) == 0 {
		return names
	}
	topology, _ := routing.DescribeQueues(ctx, c.Client.Request, derived...)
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

// Other returns the Label of a topic's queue, or "" if AMQP has no other name for the topic. A queue's
// group has the name of its topic, so it may stand for the topic here and in Label.
func (n QueueNames) Other(topic string) string {
	if _, ok := n[topic]; !ok {
		return ""
	}
	return n.Label(topic)
}

// Label names a queue in a sentence.
func (n QueueNames) Label(topic string) string {
	name := n.Of(topic)
	if name.VHost == routing.DefaultVHost {
		return name.Name
	}
	return name.Name + " in vhost " + name.VHost
}
