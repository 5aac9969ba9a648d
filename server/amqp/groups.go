package amqp

import (
	"context"
	"slices"
	"strings"

	"balsa/protocol/amqp"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/rules/routing"
	"balsa/server/metadata"
	"balsa/server/queue/share"
)

// A queue works as soon as its partitions have the state of its group. Commands also need the group's
// coordinator to list these partitions. A declaration that can do without that leaves it to
// Server.listings.

// listing asks for a queue's group to be listed at its coordinator.
type listing struct {
	isNew bool // the coordinator cannot know the group yet
}

// list subscribes the group of a queue, unless its coordinator lists the queue. After a failure, the next
// declaration tries again.
func (s *Server) list(key outboxKey, asked []listing) {
	queues, topic := key.client.Queues, key.topic
	if !slices.Contains(asked, listing{isNew: true}) {
		if groups, err := queues.Describe(s.life, topic); err != nil || len(groups[topic][topic]) > 0 {
			return
		}
	}
	if s.state().Queue(topic) == nil {
		return
	}
	if err := queues.Subscribe(s.life, topic, topic); err != nil && !isNotFound(err) && s.life.Err() == nil {
		s.notice("cannot subscribe the group of an AMQP queue, so commands do not show it", "queue", topic, "err", err)
	}
}

// awaitListing waits until the groups of some queues are listed, for up to catchUpTimeout. Call it before
// a request that needs the listing. Call it before a deletion too, or the subscription could leave a group behind.
func (c *conn) awaitListing(topics ...string) {
	ctx, cancel := context.WithTimeout(c.server.life, catchUpTimeout)
	defer cancel()
	for _, topic := range topics {
		c.server.listings.wait(ctx, outboxKey{c.client, topic})
	}
}

// subscribe gives a new queue its group. The only partition of an exclusive queue is on this node, so
// the state of that group takes no round trip. But a name that the client has chosen may be that of a
// consumer group, which only the coordinator knows.
func (c *conn) subscribe(name routing.Name) *amqp.Error {
	s, topic := c.server, name.Topic()
	image := s.Machine.Image()
	generated := strings.HasPrefix(name.Name, routing.ReservedPrefix)
	if q := image.Routing.Queue(topic); generated && q != nil && q.Exclusive == c.id {
		partitions := []metadata.TopicPartition{{Topic: image.Topic(topic).ID}}
		if s.Shares.Initialize(s.life, topic, share.Epoch{Shard: queueing.NoShard, Number: 1}, partitions)[0] == nil {
			s.listings.add(outboxKey{c.client, topic}, listing{isNew: true})
			return nil
		}
	}
	return queueError(name, c.client.Queues.Subscribe(s.life, topic, topic))
}
