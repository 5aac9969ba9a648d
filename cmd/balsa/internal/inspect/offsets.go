package inspect

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/exit"
	"balsa/internal/timers"
)

// leaderPause is the time between two questions while a partition has no leader.
const leaderPause = 250 * time.Millisecond

// LeaderPatience is how long a command waits for partitions without a leader. After a node has
// died, the others elect new leaders within that time.
const LeaderPatience = 5 * time.Second

// ListOffsets lists offsets of topics with one of kadm's methods. It retries while a partition has
// no leader. A partition that still has none at the end is in the result, with its error.
func ListOffsets(
	ctx context.Context, list func(context.Context, ...string) (kadm.ListedOffsets, error), topics ...string,
) (kadm.ListedOffsets, error) {
	last := time.Now().Add(LeaderPatience) // no attempt starts later
	if end, ok := ctx.Deadline(); ok && end.Add(-time.Second).Before(last) {
		last = end.Add(-time.Second)
	}
	for {
		listed, err := list(ctx, topics...)
		again := err != nil && awaitsLeader(err)
		listed.Each(func(offset kadm.ListedOffset) { again = again || offset.Err != nil && awaitsLeader(offset.Err) })
		if !again || time.Now().After(last) || !timers.Sleep(ctx, leaderPause) {
			return listed, addUnanswered(listed, err)
		}
	}
}

// addUnanswered puts the partitions of failed requests into the result, each with the error of its
// request. An error that does not belong to single partitions is returned.
func addUnanswered(listed kadm.ListedOffsets, err error) error {
	failed, ok := errors.AsType[*kadm.ShardErrors](err)
	if !ok || listed == nil {
		return err
	}
	for _, shard := range failed.Errs {
		request, ok := shard.Req.(*kmsg.ListOffsetsRequest)
		if !ok || !awaitsLeader(shard.Err) {
			return err
		}
		for _, topic := range request.Topics {
			if listed[topic.Topic] == nil {
				listed[topic.Topic] = map[int32]kadm.ListedOffset{}
			}
			for _, p := range topic.Partitions {
				listed[topic.Topic][p.Partition] = kadm.ListedOffset{Topic: topic.Topic, Partition: p.Partition, Offset: -1, Err: shard.Err}
			}
		}
	}
	return nil
}

// ErrorOf returns the error of the first partition that has one.
func ErrorOf(listed kadm.ListedOffsets) error {
	var first error
	listed.Each(func(offset kadm.ListedOffset) {
		switch {
		case first != nil || offset.Err == nil:
		case awaitsLeader(offset.Err):
			first = Leaderless(offset.Topic, offset.Partition)
		default:
			first = fmt.Errorf("%s/%d: %w", offset.Topic, offset.Partition, offset.Err)
		}
	})
	return first
}

// Leaderless is the error for a partition that cannot be read now.
func Leaderless(topic string, partition int32) error {
	return exit.Failf("see `balsa cluster status`", "partition %s/%d has no leader that answers", topic, partition)
}

// awaitsLeader says whether an error may end when the partition gets a new leader. An error without
// a Kafka error code comes from a connection, which the death of the leader can end.
func awaitsLeader(err error) bool {
	code, ok := errors.AsType[*kerr.Error](err)
	if !ok {
		return !errors.Is(err, context.Canceled) && !errors.Is(err, kgo.ErrClientClosed)
	}
	return slices.Contains([]*kerr.Error{kerr.LeaderNotAvailable, kerr.NotLeaderForPartition, kerr.OffsetNotAvailable}, code)
}

// OffsetOf returns the offset of a partition, or -1 if it is unknown.
func OffsetOf(offsets kadm.ListedOffsets, topic string, partition int32) int64 {
	if offset, ok := offsets.Lookup(topic, partition); ok && offset.Err == nil {
		return offset.Offset
	}
	return -1
}
