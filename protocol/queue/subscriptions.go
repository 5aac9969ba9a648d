package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/kafkaerr"
)

// Subscription gives a queue messages of another topic. Nothing is copied: the group of the queue also
// reads the topic. The topic need not be a queue.
type Subscription struct {
	Queue string `json:"queue"`
	Topic string `json:"topic"`
	// Filter says which messages the queue gets, as Spec.Filter. Empty: all, and {} after AddSubscription.
	Filter string `json:"filter"`
	// FromStart also gives the queue the messages that the topic has already.
	FromStart bool `json:"-"`
}

// everything is the filter policy that all messages match.
const everything = "{}"

// AddSubscription makes a queue subscribe to a topic. If it does so already, only the filter changes.
// Errors: *NotFoundError, *NotQueueError, *ConfigError for a wrong filter, and NON_EMPTY_GROUP while a
// share consumer of Kafka is a member of the queue's group.
func (q *Queues) AddSubscription(ctx context.Context, s Subscription) error {
	if s.Topic == s.Queue {
		return fmt.Errorf("queue %s has its own messages anyway", s.Queue)
	}
	if _, err := q.queue(ctx, s.Queue); err != nil {
		return err
	}
	t, err := q.topic(ctx, s.Topic)
	if err != nil {
		return err
	}
	filter := map[string]string{ConfigFilter + s.Topic: cmp.Or(s.Filter, everything)}
	if err := q.setGroupConfigs(ctx, s.Queue, filter, true); err != nil {
		return err
	}
	groups, err := q.Describe(ctx, s.Queue)
	if err != nil {
		return err
	}
	// Members read the topic as soon as there is a filter for it. So the start offsets come first.
	if len(groups[s.Queue][s.Topic]) == 0 {
		starts := map[int32]int64{}
		for i := range t.partitions {
			if starts[t.partitions[i].Partition] = latest; s.FromStart {
				starts[t.partitions[i].Partition] = earliest
			}
		}
		if err := q.startAt(ctx, s.Queue, s.Topic, starts); err != nil {
			return err
		}
	}
	return q.setGroupConfigs(ctx, s.Queue, filter, false)
}

// startAt sets the start offset of a group in partitions of a topic: earliest, latest, or another.
func (q *Queues) startAt(ctx context.Context, group, topic string, starts map[int32]int64) error {
	req := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	req.GroupID = group
	asked := kmsg.NewAlterShareGroupOffsetsRequestTopic()
	asked.Topic = topic
	for partition, offset := range starts {
		p := kmsg.NewAlterShareGroupOffsetsRequestTopicPartition()
		p.Partition, p.StartOffset = partition, offset
		asked.Partitions = append(asked.Partitions, p)
	}
	req.Topics = append(req.Topics, asked)
	var resp *kmsg.AlterShareGroupOffsetsResponse
	err := q.askCoordinators(ctx, []string{group}, func() (err error) {
		if resp, err = request[*kmsg.AlterShareGroupOffsetsResponse](ctx, q.client, req); err != nil {
			return err
		}
		return kafkaerr.FromCode(resp.ErrorCode, resp.ErrorMessage)
	})
	if err != nil {
		return fmt.Errorf("set the offsets of group %s in %s: %w", group, topic, err)
	}
	for _, answer := range resp.Topics {
		for _, p := range answer.Partitions {
			if err := kafkaerr.FromCode(p.ErrorCode, p.ErrorMessage); err != nil {
				return fmt.Errorf("set the offset of group %s in %s/%d: %w", group, topic, p.Partition, err)
			}
		}
	}
	return nil
}

// NoSubscriptionError means that a queue does not subscribe to a topic.
type NoSubscriptionError struct{ Queue, Topic string }

func (e *NoSubscriptionError) Error() string {
	return fmt.Sprintf("queue %s does not subscribe to %s", e.Queue, e.Topic)
}

// RemoveSubscription ends a subscription. Its messages are gone from the queue, also those in flight.
// Errors: *NoSubscriptionError, and NON_EMPTY_GROUP as in AddSubscription.
func (q *Queues) RemoveSubscription(ctx context.Context, queue, topic string) error {
	subscriptions, err := q.Subscriptions(ctx, queue)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(subscriptions, func(s Subscription) bool { return s.Topic == topic }) {
		return &NoSubscriptionError{queue, topic}
	}
	// This only checks the right to change the group. Who may remove the filter depends on the offsets.
	if err := q.setGroupConfigs(ctx, queue, nil, true); err != nil {
		return err
	}
	req := kmsg.NewPtrDeleteShareGroupOffsetsRequest()
	req.GroupID = queue
	asked := kmsg.NewDeleteShareGroupOffsetsRequestTopic()
	asked.Topic = topic
	req.Topics = append(req.Topics, asked)
	// The filter goes last: without it members would get messages that the queue does not want.
	err = q.askCoordinators(ctx, []string{queue}, func() error {
		resp, err := request[*kmsg.DeleteShareGroupOffsetsResponse](ctx, q.client, req)
		if err == nil {
			err = kafkaerr.FromCode(resp.ErrorCode, resp.ErrorMessage)
		}
		if err == nil && len(resp.Topics) == 1 {
			err = kafkaerr.FromCode(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)
		}
		return err
	})
	if err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) { // the topic may be deleted
		return fmt.Errorf("end the subscription of %s to %s: %w", queue, topic, err)
	}
	return q.setGroupConfigs(ctx, queue, map[string]string{ConfigFilter + topic: ""}, false)
}

// Subscriptions returns the subscriptions of queues, by queue and topic.
func (q *Queues) Subscriptions(ctx context.Context, queues ...string) ([]Subscription, error) {
	filters, err := q.filters(ctx, queues...)
	if err != nil {
		return nil, err
	}
	subscriptions := []Subscription{}
	for _, queue := range queues {
		for _, topic := range slices.Sorted(maps.Keys(filters[queue])) {
			if topic != queue {
				subscriptions = append(subscriptions, Subscription{Queue: queue, Topic: topic, Filter: filters[queue][topic]})
			}
		}
	}
	return subscriptions, nil
}

// subscribed returns the topics that queues subscribe to, by queue. groups are all share groups.
// A client that may not see the configs of a group gets the topics that it may describe.
func (q *Queues) subscribed(ctx context.Context, groups shareGroups) (map[string][]string, error) {
	var queues []string
	for group, states := range groups {
		if len(states) > 1 && len(states[group]) > 0 {
			queues = append(queues, group)
		}
	}
	subscriptions, err := q.Subscriptions(ctx, queues...)
	topics := map[string][]string{}
	for _, s := range subscriptions {
		topics[s.Queue] = append(topics[s.Queue], s.Topic)
	}
	for _, queue := range queues {
		if len(topics[queue]) > 0 {
			continue
		}
		for _, topic := range slices.Sorted(maps.Keys(groups[queue])) {
			if topic != queue && groups[queue].filtered(topic) {
				topics[queue] = append(topics[queue], topic)
			}
		}
	}
	return topics, err
}
