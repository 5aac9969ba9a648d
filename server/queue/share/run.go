package share

import (
	"strings"

	"balsa/log/batch"
	"balsa/protocol/rules/queueing"
)

// Offset is a record's position in its partition.
type Offset = batch.Offset

// State is the state of a record in a share group. The values are on disk: never reuse one.
type State uint8

// The states. The window's start moves past Acknowledged and Archived records only.
const (
	// Available: waits for delivery. If Run.Until is set, it waits until then.
	Available State = iota
	// Acquired: locked by Run.Member until Run.Until.
	Acquired
	// Acknowledged: accepted by a member.
	Acknowledged
	// Archiving: given up; its dead letter is not written yet. It is never delivered again, but it
	// is not Decided: it keeps its place in the window until the dead letter is written.
	Archiving
	// Archived: given up for good, or not a record at all: a gap, a control marker, an aborted
	// transaction.
	Archived
)

// Decided reports whether the state is final.
func (s State) Decided() bool { return s == Acknowledged || s == Archived }

func (s State) String() string {
	switch s {
	case Available:
		return "available"
	case Acquired:
		return "acquired"
	case Acknowledged:
		return "acknowledged"
	case Archiving:
		return "archiving"
	case Archived:
		return "archived"
	}
	return "unknown"
}

// Reason says why a record was given up. The values are on disk: never reuse one.
type Reason uint8

// The reasons of dead letters.
const (
	// Rejected: a member reported that it cannot be processed.
	Rejected Reason = iota
	// DeliveryLimit: it was delivered share.delivery.count.limit times.
	DeliveryLimit
	// Expired: it was still undecided at the end of its retention.
	Expired
	// Overflow: it was the oldest record of a full queue.
	Overflow
)

// String returns the text for the dead letter's header (__dlq.errors.message). The texts are stored, and
// readers compare them, so they never change.
func (r Reason) String() string {
	switch r {
	case Rejected:
		return "rejected"
	case DeliveryLimit:
		return "delivery count limit reached"
	case Expired:
		return queueing.ExpiredReason
	case Overflow:
		return queueing.OverflowReason
	}
	return "unknown"
}

// Detached reports whether a member keeps its locks when its connection or session ends.
func Detached(member string) bool { return strings.HasPrefix(member, queueing.DetachedPrefix) }

// Run is a range of offsets with the same state. Fields that its State does not use are zero.
type Run struct {
	First, Last   Offset // inclusive
	State         State
	Reason        Reason // of Archiving
	DeliveryCount int16  // of Available, Acquired and Archiving
	// FirstSecond is when the run was first delivered, in s since 1970; 0: never, or not known. Whole
	// seconds keep neighbours alike, so that they stay one run. Of Available and Acquired.
	FirstSecond uint32
	Member      string // of Acquired: the holder of the lock
	Until       int64  // of Acquired: end of the lock; of Available: earliest time of delivery, 0: now

	marks marks
}

// Len returns the number of offsets.
func (r Run) Len() int64 { return int64(r.Last-r.First) + 1 }

// ready reports whether the run can be delivered now.
func (r Run) ready() bool { return r.State == Available && r.Until == 0 }

// undecided reports whether the run is neither acknowledged nor given up.
func (r Run) undecided() bool { return r.State == Available || r.State == Acquired }

// withRange returns the run with other offsets.
func (r Run) withRange(first, last Offset) Run {
	r.First, r.Last = first, last
	return r
}

// sameState reports whether two runs differ in their offsets only.
func (r Run) sameState(other Run) bool { return r.withRange(0, 0) == other.withRange(0, 0) }

// normalized clears the fields that the run's state does not use, so that runs of the same state
// are equal. It discards a cancelled run that no member holds or has accepted.
func (r Run) normalized() Run {
	if r.Cancelled() && r.State != Acquired && r.State != Acknowledged {
		return CancelledRun(Range{r.First, r.Last})
	}
	n := Run{First: r.First, Last: r.Last, State: r.State}
	if r.undecided() {
		n.marks = r.marks
	}
	if r.undecided() && r.DeliveryCount > 0 {
		n.FirstSecond = r.FirstSecond
	}
	switch r.State {
	case Available:
		n.DeliveryCount, n.Until = r.DeliveryCount, max(r.Until, 0)
	case Acquired:
		n.DeliveryCount, n.Member, n.Until = r.DeliveryCount, r.Member, r.Until
	case Archiving:
		n.DeliveryCount, n.Reason = r.DeliveryCount, r.Reason
	}
	return n
}

// Counts holds the number of offsets of the window in each state.
type Counts struct {
	Available int64 // can be delivered now, or after the earlier records of their key
	Delayed   int64 // Available from a later time on
	Acquired  int64
	Archiving int64
	Decided   int64 // Acknowledged or Archived, but above an undecided offset
}

func (c *Counts) add(r Run, n int64) {
	switch {
	case r.ready():
		c.Available += n
	case r.State == Available:
		c.Delayed += n
	case r.State == Acquired:
		c.Acquired += n
	case r.State == Archiving:
		c.Archiving += n
	default:
		c.Decided += n
	}
}
