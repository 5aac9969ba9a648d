package check

import (
	"slices"
	"time"

	"balsa/test/internal/history"
)

// Vouch is the report of a node that the backup is good up to a time.
type Vouch struct {
	Node  int32
	Asked time.Duration // when the client asked for it
	Good  time.Duration // by the clocks of the nodes
	// Skew is by how much clocks differ.
	Skew time.Duration
	// Abandoned is the time of another history, which a rollback has split off. It may be empty.
	Abandoned Span
}

// Span is a stretch of a run's time.
type Span struct{ From, To time.Duration }

// Partition is a restored partition.
type Partition struct {
	End int64           // the offset after its last record
	IDs map[string]bool // of its uncompressed records
}

// Due returns the sends that a restore to the time of the report must have.
func (v Vouch) Due(events []*history.Event) []*history.Event {
	return slices.DeleteFunc(of(events, history.Send), func(e *history.Event) bool {
		undone := e.End >= v.Abandoned.From && e.Begin < v.Abandoned.To
		return e.Outcome != history.OK || e.Offset < 0 || e.End >= v.Good-v.Skew || undone
	})
}

// MayRefuse reports whether a restore to the time of the report may fail, after the store has lost
// objects at some times. A node needs the detection time to learn of a loss.
func (v Vouch) MayRefuse(losses []time.Duration, detection time.Duration) bool {
	return slices.ContainsFunc(losses, func(at time.Duration) bool { return v.Asked <= at+detection })
}

// Check checks the partitions of a topic that was restored to the time of the report. whole says
// that the topic removes no record and compresses none. Otherwise only its ends are checked.
func (v Vouch) Check(events []*history.Event, restored map[int32]Partition, whole bool, r *Report) {
	for _, e := range v.Due(events) {
		if p := restored[e.Partition]; p.End <= e.Offset || whole && !p.IDs[e.ID] {
			r.Add(Unvouched, e, "at %v node %d called the backup good up to %v, but a restore to that time lacks %s, "+
				"acknowledged at %v as %s/%d@%d; the partition ends at %d",
				v.Asked, v.Node, v.Good, e.ID, e.End, e.Topic, e.Partition, e.Offset, p.End)
			return
		}
	}
	for _, sends := range groupBy(of(events, history.Send), byID) {
		if e := sends[0]; e.Begin > v.Abandoned.From && e.Begin < v.Abandoned.To && restored[e.Partition].IDs[e.ID] {
			r.Add(Mixed, e, "a restore to %v has %s, which belongs to another history", v.Good, e.ID)
			return
		}
	}
}
