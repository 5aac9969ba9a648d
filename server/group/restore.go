package group

import "balsa/internal/archive/verdict"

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
	limit := func(o *Offset, partition int32) {
		if next, epoch := end(o.TopicID, partition); o.Offset > int64(next) || o.LeaderEpoch > int32(epoch) {
			o.Offset, o.LeaderEpoch = min(o.Offset, int64(next)), -1
		}
	}
	for _, g := range s.groups {
		for _, offsets := range g.offsets {
			for partition, o := range offsets {
				limit(&o, partition)
				offsets[partition] = o
			}
		}
		for _, partitions := range g.pending {
			for partition, pending := range partitions {
				for i := range pending {
					limit(&pending[i].offset, partition)
				}
			}
		}
	}
}
