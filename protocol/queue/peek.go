package queue

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol"
)

// Peek is Find without a search, and without the status of the messages. With brokers that tell no
// states, such as Kafka's, the result may have messages that are done.
func (q *Queues) Peek(ctx context.Context, queue, group string, limit int) (records []*kgo.Record, _ error) {
	found, err := q.Find(ctx, queue, Search{Group: group}, limit)
	for i := range found {
		records = append(records, found[i].Record)
	}
	return records, err
}

// peekBytes limits the records of one fetch.
const peekBytes = 1 << 20

// readFrom returns the records of one fetch, and the offset for the next one.
func (q *Queues) readFrom(ctx context.Context, t topic, partition int32, at int64) ([]*kgo.Record, int64, error) {
	fetched, err := q.fetch(ctx, t, partition, at, peekBytes)
	if errors.Is(err, kerr.OffsetOutOfRange) && fetched.LogStartOffset > at {
		return nil, fetched.LogStartOffset, nil // the messages before it were deleted meanwhile
	}
	if err != nil {
		return nil, at, err
	}
	decoded, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{
		Topic: t.name, Partition: partition, Offset: at,
	}, fetched, kgo.DefaultDecompressor(), nil)
	return decoded.Records, next, decoded.Err
}

// readEach calls f with the first limit messages of a partition that are not done. An error of f
// ends it.
func (q *Queues) readEach(ctx context.Context, t topic, partition int32, p *undecided, limit int, f func(*kgo.Record) error) error {
	for at, end := p.next(p.from), p.after(limit); at < end; {
		records, next, err := q.readFrom(ctx, t, partition, at)
		if err != nil {
			return err
		}
		for _, record := range records {
			if record.Offset >= end || p.isDecided(record.Offset) {
				continue
			}
			if err := f(record); err != nil {
				return err
			}
		}
		if next <= at {
			break
		}
		at = p.next(next)
	}
	return nil
}

// sortByAge puts records of several partitions in the order of their timestamps, and leaves those
// of each partition in the order of their offsets. Clocks of producers go wrong, so no record
// counts as older than the one before it in its partition.
func sortByAge(records []*kgo.Record) {
	slices.SortFunc(records, func(a, b *kgo.Record) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Offset, b.Offset))
	})
	sent := make(map[*kgo.Record]time.Time, len(records))
	for i, record := range records {
		sent[record] = record.Timestamp
		if i > 0 && records[i-1].Topic == record.Topic && records[i-1].Partition == record.Partition && sent[records[i-1]].After(record.Timestamp) {
			sent[record] = sent[records[i-1]]
		}
	}
	slices.SortStableFunc(records, func(a, b *kgo.Record) int { return sent[a].Compare(sent[b]) })
}

// undecided is the range of a partition that has the messages that are not done for a group.
type undecided struct {
	from, end int64
	decided   []protocol.OffsetRange // messages in the range that are done; ascending
}

func (u *undecided) isDecided(offset int64) bool { return contains(u.decided, offset) }

// next returns the first offset from this one on that is not done. Millions may be done behind one
// delayed message, too many to read.
func (u *undecided) next(offset int64) int64 {
	if i, found := findRange(u.decided, offset); found {
		return u.decided[i].Last + 1
	}
	return offset
}

// contains says whether an offset is in one of the ranges, which are ascending.
func contains(ranges []protocol.OffsetRange, offset int64) bool {
	_, found := findRange(ranges, offset)
	return found
}

func findRange(ranges []protocol.OffsetRange, offset int64) (index int, found bool) {
	return slices.BinarySearchFunc(ranges, offset, func(r protocol.OffsetRange, offset int64) int {
		switch {
		case r.Last < offset:
			return -1
		case r.First > offset:
			return 1
		}
		return 0
	})
}

// after returns the offset behind the first limit messages that are not done, or the end.
func (u *undecided) after(limit int) int64 {
	at := u.from + int64(limit)
	for _, r := range u.decided {
		if r.Last < u.from {
			continue
		}
		if r.First >= at {
			break
		}
		at += r.Last + 1 - max(r.First, u.from)
	}
	return min(at, u.end)
}

// undecided returns the range of messages that are not done for a group, by partition.
func (q *Queues) undecided(ctx context.Context, t topic, group string) (map[int32]*undecided, error) {
	if group != t.name { // the group with the queue's name need not exist: then no message is done
		if err := q.Reads(ctx, group, t.name); err != nil {
			return nil, err
		}
	}
	states, err := q.DescribeDecided(ctx, group)
	if err != nil {
		return nil, err
	}
	stored, err := q.stored(ctx, t)
	if err != nil {
		return nil, err
	}
	all := map[int32]*undecided{}
	for _, p := range stored {
		state := states[t.name][p.Partition] // zero if the group does not read the partition yet
		all[p.Partition] = &undecided{from: max(p.Start, state.Start), end: p.End, decided: state.Decided}
	}
	return all, nil
}
