package bubble

import (
	"bytes"
	"errors"
	"fmt"
	"path"

	"balsa/log"
	"balsa/log/batch"
	"balsa/raft"
	"balsa/server/cluster"
	"balsa/server/partition"
)

// logEnds returns the end of the longest log of each partition.
func (w *World) logEnds(image *cluster.Image) map[raft.GroupID]int64 {
	ends := map[raft.GroupID]int64{}
	for _, topic := range image.Topics {
		for number, p := range topic.Partitions {
			id := raft.GroupID{Topic: topic.ID, Partition: int32(number)}
			for _, replica := range p.Replicas {
				ends[id] = max(ends[id], w.node(int32(replica)).logEnd(id))
			}
		}
	}
	return ends
}

// compareReplicas checks that the replicas of a partition have the same bytes, and reach an
// offset. What a leader writes while the cluster stops may be missing from the others.
func (w *World) compareReplicas(id raft.GroupID, replicas []raft.NodeID, end int64, compacts bool) error {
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
		} else if err := compareLogs(first, l, compacts); err != nil {
			return fmt.Errorf("nodes %d and %d: %w", replicas[0], replica, err)
		}
	}
	return nil
}

// compareLogs leaves out the entries that one of the logs lacks or has compacted.
func compareLogs(a, b *log.Log, compacts bool) error {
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
		if !bytes.Equal(x, y) && !cleaned {
			return fmt.Errorf("entry %d differs: %+v and %+v", i, hx, hy)
		}
	}
	return nil
}
