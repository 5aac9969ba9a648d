package offsets

import (
	"math"
	"sort"

	"balsa/log"
	"balsa/log/batch"
	"balsa/server/coordinator/group"
)

// maxRead bounds the bytes of one read, because the shard is locked meanwhile.
const maxRead = 256 << 10

// Read returns records from an offset on, as one batch in Kafka's format, or nil if there are none.
// The batch has at most maxBytes. With atLeastOne, it has one record even if that one is larger. s
// is the current state of the shard, and epoch the current leader epoch.
func (v *View) Read(from log.Offset, maxBytes int, atLeastOne bool, s *group.State, epoch log.Epoch) batch.Batch {
	var records []batch.Record
	size := batch.HeaderLen
	maxBytes = min(maxBytes, maxRead)
	for _, it := range v.items[v.search(from):] {
		if !v.isLatest(it) {
			continue
		}
		r := batch.Record{Offset: it.offset, Timestamp: it.time, Key: encodeKey(it.key), Value: encodeValue(s, it.key)}
		size += r.Size() + recordOverhead
		first := len(records) == 0
		if size > maxBytes && !(first && atLeastOne) || !first && it.offset-records[0].Offset >= math.MaxInt32 {
			break
		}
		records = append(records, r)
	}
	if len(records) == 0 {
		return nil
	}
	return batch.BuildSparse(records, epoch)
}

// recordOverhead is the largest size of a record without its key and value.
const recordOverhead = 32

func (v *View) search(from log.Offset) int {
	return sort.Search(len(v.items), func(i int) bool { return v.items[i].offset >= from })
}

// Since returns the first record with at least the given timestamp in ms. ok is false if there is
// none.
func (v *View) Since(time int64) (found log.TimestampedOffset, ok bool) {
	for _, it := range v.items {
		if it.time >= time && v.isLatest(it) {
			return log.TimestampedOffset{Timestamp: it.time, Offset: it.offset}, true
		}
	}
	return found, false
}

// Youngest returns the first record with the largest timestamp. ok is false if the topic is empty.
func (v *View) Youngest() (found log.TimestampedOffset, ok bool) {
	for _, it := range v.items {
		if v.isLatest(it) && (!ok || it.time > found.Timestamp) {
			found, ok = log.TimestampedOffset{Timestamp: it.time, Offset: it.offset}, true
		}
	}
	return found, ok
}
