package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/kafkaerr"
)

// messages returns the number of messages in partitions.
func messages(partitions []Stored) (n int64) {
	for _, p := range partitions {
		n += p.Messages
	}
	return n
}

// Purgeable returns what Purge would delete. It counts the messages that some group still needs.
func (q *Queues) Purgeable(ctx context.Context, queue string) ([]Stored, error) {
	t, err := q.queue(ctx, queue)
	if err != nil {
		return nil, err
	}
	partitions, err := q.stored(ctx, t)
	if err != nil {
		return nil, err
	}
	q.countUnfinished(ctx, queue, partitions)
	subscriptions, err := q.Subscriptions(ctx, queue)
	if err != nil || len(subscriptions) == 0 {
		return partitions, err
	}
	groups, err := q.Describe(ctx, queue)
	if err != nil {
		return nil, err
	}
	for _, s := range subscriptions {
		there, err := q.Stored(ctx, s.Topic)
		if _, missing := errors.AsType[*NotFoundError](err); err != nil && !missing {
			return nil, err
		}
		for _, p := range there {
			if state, ok := groups[queue][s.Topic][p.Partition]; ok && state.Err == nil {
				partitions = append(partitions, Stored{Partition: p.Partition, Start: state.Start, End: p.End, Messages: state.Lag, Topic: s.Topic})
			}
		}
	}
	return partitions, nil
}

// Purge deletes all messages that a queue has now, for all of its groups, and returns them by
// partition. Messages that are sent meanwhile stay. The deleted ones do not become dead letters.
// Messages of subscriptions stay in their topics, but are gone from the queue. That fails with
// NON_EMPTY_GROUP while a share consumer of Kafka is a member of the queue's group.
func (q *Queues) Purge(ctx context.Context, queue string) ([]Stored, error) {
	partitions, err := q.Purgeable(ctx, queue)
	if err != nil {
		return nil, err
	}
	ends := map[string]map[int32]int64{}
	for _, p := range partitions {
		if p.Start >= p.End || p.Topic != "" && p.Messages == 0 {
			continue
		}
		if ends[p.Topic] == nil {
			ends[p.Topic] = map[int32]int64{}
		}
		ends[p.Topic][p.Partition] = p.End
	}
	own := ends[""]
	delete(ends, "")
	subscribed := slices.Sorted(maps.Keys(ends))
	if len(subscribed) > 0 && own != nil {
		err = q.needRight(ctx, kmsg.ACLOperationDelete, queue)
	}
	if err = cmp.Or(err, q.needRight(ctx, kmsg.ACLOperationRead, subscribed...)); err != nil {
		return nil, err
	}
	for _, topic := range subscribed { // first, because the group's members and rights can refuse it
		if err := q.startAt(ctx, queue, topic, ends[topic]); err != nil {
			return nil, err
		}
	}
	if own != nil {
		if err := q.deleteRecords(ctx, queue, own); err != nil {
			return nil, err
		}
	}
	return partitions, nil
}

// deleteRecords deletes the records of a topic below an offset in each partition.
func (q *Queues) deleteRecords(ctx context.Context, topic string, ends map[int32]int64) error {
	req := kmsg.NewPtrDeleteRecordsRequest()
	req.TimeoutMillis = int32(q.timeout().Milliseconds())
	from := kmsg.NewDeleteRecordsRequestTopic()
	from.Topic = topic
	for partition, end := range ends {
		from.Partitions = append(from.Partitions, kmsg.DeleteRecordsRequestTopicPartition{Partition: partition, Offset: end})
	}
	req.Topics = append(req.Topics, from)
	resp, err := request[*kmsg.DeleteRecordsResponse](ctx, q.client, req)
	if err != nil {
		return fmt.Errorf("delete the messages of %s: %w", topic, err)
	}
	for i := range resp.Topics {
		for _, p := range resp.Topics[i].Partitions {
			if err := kafkaerr.FromCode(p.ErrorCode, nil); err != nil {
				return fmt.Errorf("delete the messages of %s/%d: %w", topic, p.Partition, err)
			}
		}
	}
	return nil
}
