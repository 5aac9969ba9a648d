package group

// reconcile returns a member's next step towards its target assignment:
//
//   - While the member owns partitions that are not in target, it stays in its epoch and has to
//     revoke them.
//   - When it reports that it has revoked them, or if there were none, it moves to targetEpoch and
//     gets the partitions of its target that are free.
//   - The other partitions of its target follow when their owners have revoked them.
//
// owned is the set of partitions that the member reports to own; nil if the request has none.
//
// So a partition is never assigned while another member may still use it. This relies on the
// member's report: afterwards the member must not start to use a partition from an earlier response
// that it did not report.
func reconcile[K comparable](
	m *heldAssignment[K], targetEpoch int32, target partitionSet[K], owned *partitionSet[K], free func(K, int32) bool,
) heldAssignment[K] {
	switch {
	case m.state == memberStable && m.epoch == targetEpoch:
		return *m
	case m.state == memberRevoking && ownsAny(owned, m.revoking):
		return *m
	case m.state == memberRevoking:
		return nextAssignment(m, m.epoch+1, targetEpoch, target, owned, free)
	}
	return nextAssignment(m, m.epoch, targetEpoch, target, owned, free)
}

func nextAssignment[K comparable](
	m *heldAssignment[K], epoch, targetEpoch int32, target partitionSet[K], owned *partitionSet[K], free func(K, int32) bool,
) heldAssignment[K] {
	assigned, revoking := heldSet[K]{}, heldSet[K]{}
	for topic, partitions := range m.assigned {
		for partition, since := range partitions {
			if target.has(topic, partition) {
				assigned.add(topic, partition, since)
			} else {
				revoking.add(topic, partition, since)
			}
		}
	}
	if len(revoking) > 0 && ownsAny(owned, revoking) {
		return heldAssignment[K]{
			epoch: epoch, previousEpoch: m.epoch, state: memberRevoking, assigned: assigned, revoking: revoking,
		}
	}
	next := heldAssignment[K]{
		epoch: targetEpoch, previousEpoch: m.epoch, state: memberStable, assigned: assigned, revoking: heldSet[K]{},
	}
	for topic, partitions := range target {
		for _, partition := range partitions {
			switch {
			case m.assigned.has(topic, partition):
			case free(topic, partition) || m.revoking.has(topic, partition):
				assigned.add(topic, partition, targetEpoch)
			default:
				next.state = memberUnreleased
			}
		}
	}
	return next
}

// ownsAny reports whether a member may still own a partition of set. A member that reports nothing
// may own all.
func ownsAny[K comparable](owned *partitionSet[K], set heldSet[K]) bool {
	if owned == nil {
		return true
	}
	for topic, partitions := range *owned {
		for _, partition := range partitions {
			if set.has(topic, partition) {
				return true
			}
		}
	}
	return false
}

func logAssignment[K comparable](l *Leader, group, member string, a *heldAssignment[K]) {
	l.env.Logger.Debug("group member's assignment", "group", group, "member", member, "epoch", a.epoch, "state", a.state,
		"assigned", a.assigned.partitions().count(), "revoking", a.revoking.partitions().count())
}
