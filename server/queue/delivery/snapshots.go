package delivery

import "math"

// Compaction removes entries that a later entry of the same group replaces. Most entries have only
// a change, and replace nothing. So the leader sometimes proposes an entry with the whole state of
// a group (opSnapshot), which replaces all earlier ones.
const (
	// snapshotCost bounds the cost of snapshots: each has at most one byte per snapshotCost bytes of
	// other entries about the group.
	snapshotCost = 4
	// maxSnapshotBytes equals the largest record batch by default, so a snapshot delays other
	// entries no longer than a batch does. More than 100,000 runs fit. The entries of a group with
	// a larger state stay until the state is smaller. A snapshot cannot be split, because a leader
	// that dies between two parts would leave half a state.
	maxSnapshotBytes = 1 << 20
)

// ProposeSnapshots proposes a snapshot of each share group whose entries since its last snapshot
// have at least minUpdates bytes, if the snapshot is much smaller than these. With 0 it proposes
// them whatever they cost. Call it now and then on the leader of a compacted topic.
func (e *Engine) ProposeSnapshots(minUpdates int64) {
	for group, updates := range e.replicated.updatesOf(minUpdates) {
		if minUpdates == 0 {
			updates = math.MaxInt64
		}
		e.mu.Lock()
		if s, err := e.update(group); err == nil { // after an error the next call tries again
			e.proposeSnapshot(s, updates)
		}
		e.mu.Unlock()
	}
}

// updatesOf returns the groups whose entries since their last snapshot have at least minUpdates
// bytes, and the number of bytes.
func (r *replicatedState) updatesOf(minUpdates int64) map[string]int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	var found map[string]int64
	for group, bytes := range r.updates {
		if bytes < minUpdates {
			continue
		}
		if found == nil {
			found = map[string]int64{}
		}
		found[group] = bytes
	}
	return found
}

// proposeSnapshot proposes the state of s.leader, unless it is too large for so many bytes of
// updates. The state includes the decisions in flight. If one of these fails and the snapshot is
// committed, the decision takes effect after all. That is allowed: a client also gets an error if
// only the response to a committed decision was lost. The caller holds e.mu.
func (e *Engine) proposeSnapshot(s *sharePartition, updates int64) {
	if s.snapshot != nil && !s.snapshot.Settled() {
		return
	}
	state := s.leader.Partition()
	if state.Size() > maxSnapshotBytes {
		return
	}
	size := len(state.AppendTo(nil))
	if size > maxSnapshotBytes || int64(size)*snapshotCost > updates {
		return
	}
	e.proposeDeferred(s)
	s.snapshot = e.proposeEntry(s, &entry{op: opSnapshot, group: s.group, state: state})
}
