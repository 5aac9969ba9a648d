package queue

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/protocol/kafkaerr"
)

// askLeader sends tagged fields to the leader of a partition, and returns those of its answer. They
// travel in ListOffsets, so a broker that does not know them answers without any.
func (q *Queues) askLeader(ctx context.Context, t topic, partition int32, tags kmsg.Tags) (kmsg.Tags, error) {
	leader := t.leader(partition)
	if leader < 0 {
		return kmsg.Tags{}, &LeaderError{t.name, partition}
	}
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Partition, p.Timestamp = partition, latest
	req := kmsg.NewPtrListOffsetsRequest()
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: t.name, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
	req.ReplicaID, req.UnknownTags = -1, tags
	resp, err := request[*kmsg.ListOffsetsResponse](ctx, q.broker(leader), req)
	if err != nil {
		return kmsg.Tags{}, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return kmsg.Tags{}, &LeaderError{t.name, partition}
	}
	answer := &resp.Topics[0].Partitions[0]
	return answer.UnknownTags, kafkaerr.FromCode(answer.ErrorCode, nil)
}

// followLeader repeats a read of t after temporary errors, for up to leaderTimeout. In between it
// renews the leaders in t. Patience limits all attempts together.
func (q *Queues) followLeader(ctx context.Context, t *topic, read func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, q.timeout())
	defer cancel()
	for until := time.Now().Add(leaderTimeout); ; {
		err := read(ctx)
		if !awaitRetry(ctx, err, until) {
			return err
		}
		if now, err := q.topic(ctx, t.name); err == nil && now.id == t.id {
			*t = now
		}
	}
}

// awaitRetry waits for retryPause, and returns true if the caller should try again. It returns
// false at once unless err is temporary and the deadline has not passed.
func awaitRetry(ctx context.Context, err error, deadline time.Time) bool {
	return err != nil && Temporary(err) && !time.Now().After(deadline) && timers.Sleep(ctx, retryPause)
}
