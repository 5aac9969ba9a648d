package queue

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/tagged"
)

// PurgeWaiting discards the messages that wait for the group with the queue's name, and returns their
// number. They do not become dead letters. Messages that are delayed or in flight stay.
//
// It needs the rights of a worker. It retries until Patience ends. If
// the answer of a leader is lost, n lacks the messages that this leader has discarded.
func (q *Queues) PurgeWaiting(ctx context.Context, queue string) (n int64, err error) {
	t, err := q.topic(ctx, queue)
	if err != nil {
		return 0, err
	}
	until := time.Now().Add(q.timeout())
	for i := 0; i < len(t.partitions); {
		purged, err := q.purgePartition(ctx, t, int32(i))
		if err == nil {
			n, i = n+purged, i+1
			continue
		}
		if !awaitRetry(ctx, err, until) {
			return n, err
		}
		if errors.Is(err, kerr.UnknownTopicOrPartition) { // the group is missing, or lacks a new partition
			if _, err := q.groupsOf(ctx, queue, queue); err != nil {
				return n, err
			}
			if err := q.Subscribe(ctx, queue, queue); err != nil {
				return n, err
			}
		}
		if now, err := q.topic(ctx, queue); err == nil && now.id == t.id {
			t = now
		} else if err != nil && !Temporary(err) {
			return n, err
		}
	}
	return n, nil
}

// purgePartition sends one request.
func (q *Queues) purgePartition(ctx context.Context, t topic, partition int32) (int64, error) {
	leader := t.leader(partition)
	if leader < 0 {
		return 0, &LeaderError{t.name, partition}
	}
	p := kmsg.NewShareAcknowledgeRequestTopicPartition()
	p.Partition = partition
	tags, err := q.acknowledgeTagged(ctx, leader, t.id, t.name, p, tagged.Purge)
	if err != nil {
		return 0, err
	}
	n, ok := protocol.CountTag(tags, tagged.Purge)
	if !ok {
		return 0, fmt.Errorf("%w: node %d cannot purge waiting messages", kerr.UnsupportedVersion, leader)
	}
	return n, nil
}
