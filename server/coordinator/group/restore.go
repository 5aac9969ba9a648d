package group

import "balsa/server/coordinator/verdict"

// Reconcile fits a state from a backup to the partitions and transactions that were restored with
// it. An offset beyond the end of its partition moves back, because its group would skip the
// records that are written there next.
func (s *State) Reconcile(judge verdict.Judge, end verdict.End) {
	for id, p := range sorted(s.producers) {
		outcome := judge(id, p.epoch)
		if outcome == verdict.Pending && len(p.open) > 0 {
			continue
		}
		transactionEnded{producerID: id, epoch: p.epoch, coordinatorEpoch: p.coordinatorEpoch, commit: outcome == verdict.Commit}.apply(s)
		delete(s.producers, id) // its coordinator may know only an earlier epoch
	}
	for _, g := range s.groups {
		for _, offsets := range g.offsets {
			for partition, o := range offsets {
				o.limit(end, partition)
				offsets[partition] = o
			}
		}
		for _, partitions := range g.pending {
			for partition, pending := range partitions {
				for i := range pending {
					pending[i].offset.limit(end, partition)
				}
			}
		}
	}
}

// limit moves an offset back to the end of its partition, and reports whether that has changed it.
func (o *Offset) limit(end verdict.End, partition int32) bool {
	next, epoch := end(o.TopicID, partition)
	beyond := o.Offset > int64(next) || o.LeaderEpoch > int32(epoch)
	if beyond {
		o.Offset, o.LeaderEpoch = min(o.Offset, int64(next)), -1
	}
	return beyond
}
