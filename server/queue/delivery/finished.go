package delivery

import "balsa/server/queue/share"

// countFinished counts the records that workers finish with an entry, before it is applied. Records
// that are purged, cancelled, expired, dropped or filtered out do not count. The caller holds r.mu.
func (r *replicatedState) countFinished(e *entry) {
	s := r.groups[e.group]
	if s == nil || e.op == opDelete {
		delete(r.finished, e.group)
		return
	}
	n := int64(0)
	for _, run := range e.change.Runs {
		switch {
		case run.State == share.Acknowledged,
			run.State == share.Archiving && (run.Reason == share.Rejected || run.Reason == share.DeliveryLimit):
			if before, _ := s.At(run.First); before.State != run.State { // otherwise it is restated
				n += run.Len()
			}
		case run.State == share.Archived && run.First < s.End(): // given up without a dead letter
			if before, _ := s.At(run.First); before.State == share.Acquired {
				n += int64(min(run.Last, before.Last)-run.First) + 1
			}
		}
	}
	if r.finished == nil {
		r.finished = map[string]int64{}
	}
	r.finished[e.group] += n
}
