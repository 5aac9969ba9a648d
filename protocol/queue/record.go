package queue

import (
	"context"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/rules/queueing"
)

// Headers of a message that is to be delivered later.
const (
	deliverAtHeader = queueing.DeliverAtHeader // milliseconds since 1970, in decimal digits
	delayHeader     = queueing.DelayHeader     // counted from when the broker stores the message
)

// deduplicationHeader says which messages are the same.
const deduplicationHeader = queueing.IDHeader

// DeduplicationID returns the header of a message that a queue with Spec.Deduplicate stores only
// once, however often a message with this id is sent within the window. An empty id means that the
// message is stored in any case.
func DeduplicationID(id string) kgo.RecordHeader {
	return kgo.RecordHeader{Key: deduplicationHeader, Value: []byte(id)}
}

// MaxDelay bounds visibility timeouts, and the delay of a released message.
const MaxDelay = 12 * time.Hour

// MaxFarDelay is how far ahead brokers honour a delivery time: ten years.
const MaxFarDelay = 3653 * 24 * time.Hour

// Delay returns the header of a message that is delivered after d, counted from when the broker
// stores it.
func Delay(d time.Duration) kgo.RecordHeader {
	return kgo.RecordHeader{Key: delayHeader, Value: strconv.AppendInt(nil, d.Milliseconds(), 10)}
}

// DeliverAt returns the header of a message that is delivered at a time.
func DeliverAt(t time.Time) kgo.RecordHeader {
	return kgo.RecordHeader{Key: deliverAtHeader, Value: strconv.AppendInt(nil, t.UnixMilli(), 10)}
}

// Partitioner distributes messages without a key over all partitions round-robin, so that workers
// get them from several leaders. Those with the same key go to the same partition, and without a
// key those with the same DeduplicationID. It is for programs that send with a *kgo.Client of their
// own, which makes larger batches than Send. Unlike Send it does not know the queue: with limits or
// deduplication by content, give each message a key.
func Partitioner() kgo.Partitioner {
	return partitioner{kgo.UniformBytesPartitioner(1, false, true, nil)}
}

type partitioner struct{ kgo.Partitioner }

func (p partitioner) ForTopic(topic string) kgo.TopicPartitioner {
	return topicPartitioner{p.Partitioner.ForTopic(topic).(kgo.TopicBackupPartitioner)}
}

type topicPartitioner struct{ kgo.TopicBackupPartitioner }

func (p topicPartitioner) RequiresConsistency(r *kgo.Record) bool { return partitionKey(r) != nil }

func (p topicPartitioner) PartitionByBackup(r *kgo.Record, n int, backup kgo.TopicBackupIter) int {
	return p.TopicBackupPartitioner.PartitionByBackup(&kgo.Record{Key: partitionKey(r)}, n, backup)
}

// partitionKey returns the bytes that decide about the partition of a message, or nil if it can go
// to any.
func partitionKey(r *kgo.Record) []byte {
	if r.Key != nil {
		return r.Key
	}
	for _, h := range r.Headers {
		if h.Key == deduplicationHeader && len(h.Value) > 0 {
			return h.Value
		}
	}
	return nil
}

// batchBytes is the size of a batch that every broker takes: message.max.bytes is 1 MiB by default.
// A larger message is compressed.
const batchBytes = 900 << 10

// sizeOf returns the most that a record takes in a batch, uncompressed.
func sizeOf(record *kgo.Record) int {
	const overhead, headerOverhead = 64, 12
	size := overhead + len(record.Key) + len(record.Value)
	for _, h := range record.Headers {
		size += headerOverhead + len(h.Key) + len(h.Value)
	}
	return size
}

// CheckDelay returns ErrTooFar if the brokers would not hold a message back for as long as d.
func (*Queues) CheckDelay(_ context.Context, d time.Duration) error {
	if d > MaxFarDelay {
		return ErrTooFar
	}
	return nil
}
