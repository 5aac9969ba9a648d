package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// source is a partition that a member reads. It belongs to the queue, or to a topic that the queue
// subscribes to.
type source struct {
	topic     string
	partition int32
}

func sourceOf(r Receipt) source { return source{r.Topic, r.Partition} }

func (s source) String() string { return fmt.Sprintf("%s/%d", s.topic, s.partition) }

func (s source) compare(o source) int {
	return cmp.Or(cmp.Compare(s.topic, o.topic), cmp.Compare(s.partition, o.partition))
}

// nameOf finds a topic by its id.
func nameOf(topics map[string][16]byte, id [16]byte) (name string, ok bool) {
	for name, known := range topics {
		if known == id {
			return name, true
		}
	}
	return "", false
}

// topicIDs returns the ids of the topics that the member reads. The map is never changed.
func (m *Member) topicIDs() map[string][16]byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.topics
}

// findTopics returns the topic of the queue, and then the topics that the queue subscribes to.
// Subscribed topics that do not exist, or that the client may not read, are left out.
func (m *Member) findTopics(ctx context.Context) ([]topic, error) {
	var names []string
	if m.config.Subscriptions && m.config.Group == m.config.Queue {
		subscribed, err := m.queues.filteredTopics(ctx, m.config.Group)
		if err != nil {
			return nil, err
		}
		delete(subscribed, m.config.Queue)
		names = slices.Sorted(maps.Keys(subscribed))
	}
	own, err := m.queues.leadersOf(ctx, m.config.Queue)
	if err != nil {
		return nil, err
	}
	found, err := m.queues.visibleTopics(ctx, names...)
	if err != nil {
		return nil, err
	}
	topics := []topic{own}
	for _, name := range names {
		if t, ok := found[name]; ok && allows(t.authorized, kmsg.ACLOperationRead) {
			topics = append(topics, t)
		}
	}
	return topics, nil
}

// filteredTopics returns the topics for which a group has a filter. A client that may not see the
// group's configs gets only the topics that it may read.
func (q *Queues) filteredTopics(ctx context.Context, group string) (map[string]struct{}, error) {
	topics := map[string]struct{}{}
	filters, err := q.filters(ctx, group)
	if err != nil {
		return nil, err
	}
	if visible, ok := filters[group]; ok {
		for topic := range visible {
			topics[topic] = struct{}{}
		}
		return topics, nil
	}
	described, err := q.describe(ctx, false, []string{group})
	if err != nil {
		return nil, err
	}
	for topic := range described[group] {
		if described[group].filtered(topic) {
			topics[topic] = struct{}{}
		}
	}
	return topics, nil
}

// unsubscribed says whether the error of a partition only means that this member or its group does
// not read the partition. Then the subscription has just ended, the topic has a new partition, or
// the client may not read the topic of a subscription.
func (m *Member) unsubscribed(from source, err error) bool {
	switch {
	case from.topic == m.config.Queue:
		return false
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return true
	case !errors.Is(err, kerr.UnknownTopicOrPartition) && !errors.Is(err, kerr.GroupIDNotFound):
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.unread[from.topic] = struct{}{}
	return true
}

// extendPause is the shortest time between two requests of readNewPartitions.
const extendPause = time.Second

// readNewPartitions makes the group read new partitions of the topics that it subscribes to. If it
// fails, the next fetch reports the partition again.
func (m *Member) readNewPartitions(ctx context.Context) {
	if time.Since(m.extended) < extendPause {
		return
	}
	m.mu.Lock()
	unread := slices.Collect(maps.Keys(m.unread))
	clear(m.unread)
	m.mu.Unlock()
	if len(unread) > 0 {
		m.extended = time.Now()
	}
	for _, name := range unread {
		groups, err := m.queues.Describe(ctx, m.config.Group)
		if err == nil && len(groups[m.config.Group][name]) > 0 { // otherwise the subscription has ended
			_ = m.queues.Subscribe(ctx, m.config.Group, name)
		}
	}
}
