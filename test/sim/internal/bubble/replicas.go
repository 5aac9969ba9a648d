package bubble

import (
	"bytes"
	"errors"
	"fmt"
	"path"
	"reflect"
	"strings"

	"balsa/log"
	"balsa/log/batch"
	"balsa/log/vfs"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/partition"
)

// logEnds returns the end of the longest log of each partition.
func (w *World) logEnds(image *metadata.Image) map[raft.GroupID]int64 {
	ends, disks := map[raft.GroupID]int64{}, map[raft.NodeID]*vfs.Mem{}
	for _, topic := range image.Topics() {
		for number, p := range topic.Partitions {
			id := raft.GroupID{Topic: topic.ID, Partition: int32(number)}
			for _, replica := range p.Replicas {
				if disks[replica] == nil {
					disks[replica] = replayed(w.node(int32(replica)).disk.Files())
				}
				ends[id] = max(ends[id], logEnd(disks[replica], id))
			}
		}
	}
	return ends
}

// compareReplicas checks that the replicas of a partition have the same bytes, and reach an
// offset. Followers may lack the entries that a leader writes while the cluster stops.
func (w *World) compareReplicas(id raft.GroupID, replicas []raft.NodeID, end int64, policy string) error {
	var first *log.Log
	for _, replica := range replicas {
		l, _, err := log.Open(path.Join(partition.LogsDir, id.String()), log.Options{FS: w.node(int32(replica)).disk.Files()})
		if err != nil {
			return fmt.Errorf("node %d: %w", replica, err)
		}
		defer l.Discard()
		if int64(l.NextOffset()) < end {
			return fmt.Errorf("the log of node %d ends at offset %d, and not at %d", replica, l.NextOffset(), end)
		}
		if first == nil {
			first = l
		} else if err := compareLogs(first, l, policy); err != nil {
			return fmt.Errorf("nodes %d and %d: %w", replicas[0], replica, err)
		}
	}
	return nil
}

// compareLogs leaves out the entries that one of the logs lacks or has compacted.
func compareLogs(a, b *log.Log, policy string) error {
	compacts, isQueue := strings.Contains(policy, "compact"), strings.Contains(policy, "ack")
	compacted := max(a.CleanedTo(), b.CleanedTo())
	for i := max(a.FirstIndex(), b.FirstIndex()); i <= min(a.LastIndex(), b.LastIndex()); i++ {
		x, errA := a.Entry(i)
		y, errB := b.Entry(i)
		if err := errors.Join(errA, errB); err != nil {
			return fmt.Errorf("entry %d: %w", i, err)
		}
		hx, hy := x.Header(), y.Header()
		// The stop may have interrupted a compaction, which moves CleanedTo only in the end.
		cleaned := hx.BaseOffset < compacted || hx.Kind == batch.KindGap || hy.Kind == batch.KindGap || compacts && hx.Count != hy.Count
		if !bytes.Equal(x, y) && !cleaned && (!isQueue || !areThinned(x, y)) {
			return fmt.Errorf("entry %d differs: %+v and %+v", i, hx, hy)
		}
	}
	return nil
}

// areThinned reports whether two batches of a queue differ only in the records that they have lost.
func areThinned(x, y batch.Batch) bool {
	hx, hy := x.Header(), y.Header()
	if hx.IsInternal() || hy.IsInternal() || hx.BaseOffset != hy.BaseOffset || hx.LastOffset() != hy.LastOffset() ||
		hx.MaxTimestamp != hy.MaxTimestamp || hx.ProducerID != hy.ProducerID || hx.BaseSequence != hy.BaseSequence {
		return false
	}
	others := recordsOf(y)
	for offset, r := range recordsOf(x) {
		if other, ok := others[offset]; ok && !reflect.DeepEqual(r, other) {
			return false
		}
	}
	return min(hx.Count, hy.Count) <= hx.LastOffsetDelta
}

// recordsOf returns copies of the records of a batch, by offset.
func recordsOf(b batch.Batch) map[batch.Offset]batch.Record {
	all, records := map[batch.Offset]batch.Record{}, b.Records(batch.MaxLen)
	defer records.Close()
	for records.Next() {
		r := records.Record()
		own := batch.Record{Offset: r.Offset, Timestamp: r.Timestamp}
		own.Key, own.Value = bytes.Clone(r.Key), bytes.Clone(r.Value)
		for _, h := range r.Headers {
			own.Headers = append(own.Headers, batch.RecordHeader{Key: bytes.Clone(h.Key), Value: bytes.Clone(h.Value)})
		}
		all[r.Offset] = own
	}
	return all
}
