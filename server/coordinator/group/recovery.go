package group

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/server/coordinator/verdict"
)

// LimitOffsets moves the committed offsets back that are beyond the end of their partition, after a recovery
// from a lost majority. It does not wait for the writes: call it until done is true.
func (l *Leader) LimitOffsets(end verdict.End) (moved int, done bool) {
	done = true
	for id, g := range sorted(l.state.groups) {
		var records []record
		for topic, offsets := range sorted(g.offsets) {
			for partition, o := range sorted(offsets) {
				if o.limit(end, partition) {
					records = append(records, offsetCommitted{id, topic, partition, o, l.state.metadata})
				}
			}
		}
		for topic, partitions := range sorted(g.pending) {
			for partition, pending := range sorted(partitions) {
				for _, p := range pending {
					if !p.superseded && p.offset.limit(end, partition) {
						commit := offsetCommitted{id, topic, partition, p.offset, l.state.metadata}
						epoch := l.state.producers[p.producerID].epoch
						records = append(records, offsetPending{p.producerID, epoch, commit})
					}
				}
			}
		}
		if done = done && len(records) == 0; l.writing[id] > 0 {
			continue
		}
		moved += len(records)
		for some := range slices.Chunk(records, maxRecordsPerWrite) {
			l.write(id, some, true, func(time.Time, *kerr.Error) {})
		}
	}
	return moved, done
}

// Producers returns the producers that commit offsets in transactions, without their Topic and Partition.
func (l *Leader) Producers() (all []verdict.Producer) {
	for id, p := range sorted(l.state.producers) {
		all = append(all, verdict.Producer{
			ID: id, Epoch: p.epoch, CoordinatorEpoch: p.coordinatorEpoch, Open: len(p.open) > 0, Mark: p.time,
		})
	}
	return all
}
