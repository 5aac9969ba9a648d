package operator

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/protocol/rules/queueing"
)

// Isolation says where a partition ends.
type Isolation int8

// The isolation levels of Kafka.
const (
	Uncommitted Isolation = iota // at the high watermark
	Committed                    // before the first open transaction
)

// Timestamps with a meaning in ListOffsets.
const (
	atEnd        = -1
	atStart      = -2
	atLocalStart = -4
)

// leaderPause is the time between two requests while a partition has no leader.
const leaderPause = 250 * time.Millisecond

// Extent is the range of offsets in a partition: [Start, End).
type Extent struct{ Start, End int64 }

// Extents has the extents of partitions. A partition without a leader that answers is missing.
type Extents map[Partition]Extent

// Records counts the offsets that a topic uses, or returns queueing.UnknownLag. Compaction and
// transactions leave some offsets without a record.
func (e Extents) Records(t *Topic) (n int64) {
	for _, p := range t.All() {
		extent, known := e[p]
		if !known {
			return queueing.UnknownLag
		}
		n += extent.End - extent.Start
	}
	return n
}

// Extents returns the extents of the partitions of topics. It waits up to LeaderTimeout for
// leaders.
func (c *Cluster) Extents(ctx context.Context, isolation Isolation, topics ...Topic) (Extents, error) {
	last := time.Now().Add(c.LeaderTimeout) // no attempt starts later
	if end, ok := ctx.Deadline(); ok && end.Add(-time.Second).Before(last) {
		last = end.Add(-time.Second)
	}
	extents := Extents{}
	for {
		if err := c.addExtents(ctx, extents, isolation, topics); err != nil {
			return nil, err
		}
		var missing []string
		for i := range topics {
			if extents.Records(&topics[i]) < 0 {
				missing = append(missing, topics[i].Name)
			}
		}
		if len(missing) == 0 || !time.Now().Before(last) || !timers.Sleep(ctx, leaderPause) {
			return extents, nil
		}
		// After an error, such as for a deleted topic, there are no topics left to wait for.
		topics, _ = c.Topics(ctx, missing...)
	}
}

func (c *Cluster) addExtents(ctx context.Context, extents Extents, isolation Isolation, topics []Topic) error {
	starts, err := c.offsets(ctx, isolation, atStart, topics)
	if err != nil {
		return err
	}
	ends, err := c.offsets(ctx, isolation, atEnd, topics)
	for p, end := range ends {
		if start, ok := starts[p]; ok {
			extents[p] = Extent{start, max(start, end)}
		}
	}
	return err
}

// OffsetsAt returns the offset of the first record at or after a time, in each partition of topics.
// It is negative if there is no such record. A partition without a leader that answers is missing.
// Errors: *ArchiveError.
func (c *Cluster) OffsetsAt(ctx context.Context, isolation Isolation, at time.Time, topics ...Topic) (map[Partition]int64, error) {
	archived := c.Archived(ctx, topics...) // first, because a slow store may use up the time of ctx
	found, err := c.offsets(ctx, isolation, max(0, at.UnixMilli()), topics)
	for _, p := range slices.SortedFunc(maps.Keys(archived), Partition.compare) {
		if _, ok := found[p]; !ok && !errors.Is(err, context.Canceled) {
			return nil, &ArchiveError{p}
		}
	}
	return found, err
}

// offsets asks only for partitions with a leader. A request for others would wait for an election.
func (c *Cluster) offsets(ctx context.Context, isolation Isolation, timestamp int64, topics []Topic) (map[Partition]int64, error) {
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID, req.IsolationLevel, req.TimeoutMillis = -1, int8(isolation), c.timeoutMillis()
	seen := map[string]bool{} // brokers refuse a partition that a request names twice
	for _, t := range topics {
		if seen[t.Name] {
			continue
		}
		seen[t.Name] = true
		asked := kmsg.ListOffsetsRequestTopic{Topic: t.Name}
		for i := range t.Partitions {
			if t.Partitions[i].Leader >= 0 {
				p := kmsg.NewListOffsetsRequestTopicPartition()
				p.Partition, p.Timestamp = t.Partitions[i].Partition, timestamp
				asked.Partitions = append(asked.Partitions, p)
			}
		}
		req.Topics = append(req.Topics, asked)
	}
	req.Topics = slices.DeleteFunc(req.Topics, func(t kmsg.ListOffsetsRequestTopic) bool { return len(t.Partitions) == 0 })
	found := map[Partition]int64{}
	if len(req.Topics) == 0 {
		return found, nil
	}
	resp, err := req.RequestWith(ctx, c.Client)
	if resp == nil || errors.Is(err, context.Canceled) { // other errors concern only some brokers
		return nil, fmt.Errorf("list offsets: %w", err)
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			switch p.ErrorCode {
			case 0:
				found[Partition{t.Topic, p.Partition}] = p.Offset
			case kerr.TopicAuthorizationFailed.Code:
				return nil, fmt.Errorf("topic %s: %w", t.Topic, kerr.TopicAuthorizationFailed)
			}
		}
	}
	return found, nil
}
