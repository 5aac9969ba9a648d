package raft

import (
	"sync/atomic"
	"time"
)

const (
	// stallLimit is how long an append or fsync may take before the disk counts as stalled. A disk
	// that hangs returns no error.
	stallLimit = 5 * time.Second
	// refusalRest is how long a leader that failed to append leaves the leadership to others.
	// Normally one of them is elected within a second, see callSuccessor. If not, for example
	// because they lack entries, this replica has to try again.
	refusalRest = 3 * time.Second
)

// diskState tracks whether the disk under a replica's log accepts entries. Its zero value is a disk
// that works.
type diskState struct {
	appending moment // when the append under way began; not set when none is
	syncing   moment // when the fsync under way beside replication began; not set when none is
	refused   moment // when this replica, as the leader, last failed to append

	withdrawn *atomic.Bool // see Host.Withdraw; may be nil
}

// stalled reports whether the replica's disk hangs, or its node has withdrawn.
func (d *diskState) stalled() bool { return d.hangs() || d.withdrawn != nil && d.withdrawn.Load() }

// hangs reports whether an append or fsync has been under way for longer than stallLimit.
func (d *diskState) hangs() bool {
	return d.appending.longAgo(stallLimit) || d.syncing.longAgo(stallLimit)
}

// refusedWithin reports whether this replica failed to append as the leader within the last while.
func (d *diskState) refusedWithin(while time.Duration) bool {
	return d.refused.isSet() && !d.refused.longAgo(while)
}

// canLead reports whether a leader on this disk could probably append entries.
func (d *diskState) canLead() bool { return !d.stalled() && !d.refusedWithin(refusalRest) }
