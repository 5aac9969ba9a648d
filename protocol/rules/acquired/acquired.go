// Package acquired reads the records that a member of a share group has acquired. Fetching clients and
// the front ends to which a leader pushes get them in the same form: whole batches, and ranges of
// offsets.
package acquired

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/priority"
)

// Range is adjacent acquired offsets with the same count of deliveries.
type Range = kmsg.ShareFetchResponseTopicPartitionAcquiredRecord

// Decode decodes the batches of a partition. Some records may be there together with an error.
func Decode(topic string, partition int32, batches []byte) ([]*kgo.Record, error) {
	fetched := kmsg.NewFetchResponseTopicPartition()
	fetched.Partition, fetched.RecordBatches = partition, batches
	decoded, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Topic: topic, Partition: partition},
		&fetched, decompressor, nil)
	return decoded.Records, decoded.Err
}

var decompressor = kgo.DefaultDecompressor()

// Match calls found for each record within the ranges; both ascend. A response has whole batches, so
// some records are not acquired. missing are the acquired offsets without a record, as compaction and
// transaction markers leave them. If the records are not complete, because one was unreadable, the
// offsets behind the last record of a range are not missing.
func Match(ranges []Range, records []*kgo.Record, complete bool, found func(*kgo.Record, *Range)) (missing []int64) {
	for i := range ranges {
		r := &ranges[i]
		next := r.FirstOffset // the first offset that is not matched yet
		for ; len(records) > 0 && records[0].Offset <= r.LastOffset; records = records[1:] {
			if record := records[0]; record.Offset >= next {
				missing = appendOffsets(missing, next, record.Offset)
				found(record, r)
				next = record.Offset + 1
			}
		}
		if complete {
			missing = appendOffsets(missing, next, r.LastOffset+1)
		}
	}
	return missing
}

// appendOffsets appends the offsets from first to end, which is excluded.
func appendOffsets(offsets []int64, first, end int64) []int64 {
	for ; first < end; first++ {
		offsets = append(offsets, first)
	}
	return offsets
}

// Urgency returns the priority that a record has in its queue. It is 0 without a header. maxPriority
// is the queue's highest numeric priority; 0: it has none.
func Urgency(r *kgo.Record, maxPriority uint8) int {
	for _, h := range r.Headers {
		if h.Key != priority.Header {
			continue
		}
		if maxPriority == 0 {
			return int(priority.Of(h.Value))
		}
		rank, _ := priority.Rank(h.Value)
		return int(min(rank, maxPriority))
	}
	return 0
}

// SortUrgentFirst sorts messages by their urgency, because a response has them in the order of their
// offsets.
func SortUrgentFirst[M any](messages []M, urgency func(M) int) {
	if slices.ContainsFunc(messages, func(m M) bool { return urgency(m) != 0 }) {
		slices.SortStableFunc(messages, func(a, b M) int { return cmp.Compare(urgency(b), urgency(a)) })
	}
}
