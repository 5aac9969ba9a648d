package check

import (
	"slices"
	"time"

	"balsa/log/batch"
	"balsa/test/internal/history"
)

// checkFreed checks that no replica has removed the message before the group was done with it.
func (m *message) checkFreed(freed map[place][]*history.Event) {
	if !m.placed || !m.wanted {
		return
	}
	for _, e := range freed[m.place] {
		if e.End < m.openUntil() {
			m.report.Add(FreedEarly, m.send, "%s lacks %s at %v, when %s was not done with it",
				e.Client, m.send.ID, e.End, m.group)
		}
	}
}

// checkConsumed checks that no replica has removed a record that the consumer group had not passed.
func checkConsumed(events []*history.Event, known *records, freed map[place][]*history.Event, r *Report) {
	commits := groupBy(of(events, history.Set), byPartition)
	for _, at := range known.places { // other offsets may be those of repeated messages
		if len(freed[at]) == 0 {
			continue
		}
		e := freed[at][0]
		passes := func(commit *history.Event) bool { return commit.Offset > e.Offset && mayHaveHappened(commit, e.End) }
		if own := commits[e.Partition]; len(own) > 0 && !slices.ContainsFunc(own, passes) {
			r.Add(FreedEarly, e, "%s lacks %v, which the consumer group has not passed", e.Client, placeOf(e))
		}
	}
}

// Garbage returns a function that reports whether nobody has needed a record since a time. kept is
// how long the queue keeps each record after it was sent.
func (q Queue) Garbage(events []*history.Event, since, kept time.Duration) func(record *history.Event) bool {
	ended := func(e *history.Event) bool { return e.Outcome == history.OK && e.End < since }
	sends, commits := groupBy(of(events, history.Send), byID), groupBy(of(events, history.Set), byPartition)
	ends := groupBy(of(events, history.Accept, history.Reject, history.Cancel), byID)
	return func(record *history.Event) bool {
		own, commits := sends[record.ID], commits[record.Partition]
		passes := func(commit *history.Event) bool { return ended(commit) && commit.Offset > record.Offset }
		if len(own) != 1 || own[0].Outcome != history.OK || own[0].End+kept >= since ||
			len(commits) > 0 && !slices.ContainsFunc(commits, passes) {
			return false
		}
		for group, labels := range q.Groups {
			wants := labels == nil || slices.Contains(labels, own[0].Label)
			finishes := func(e *history.Event) bool { return e.Group == group && ended(e) }
			if wants && !slices.ContainsFunc(ends[record.ID], finishes) {
				return false
			}
		}
		return true
	}
}

// Space describes the files of a replica, in bytes.
type Space struct {
	Size    int
	Needed  int // the records that are not proven to be garbage, the markers, and the recent entries
	Records int // the number of these records
	Segment int
	Epochs  int // the number of leader epochs that have entries
}

// Allowed returns the size that the replica may have. A segment is rewritten when about half of it
// is garbage. Each record also needs a header, gaps around it, and changes in the groups' states.
// A gap cannot span two leader epochs, so one stays for each of them.
func (s Space) Allowed() int {
	const perRecord, spareSegments = 150, 3
	live := s.Needed + s.Records*perRecord + s.Epochs*batch.HeaderLen
	return live*5/2 + spareSegments*s.Segment
}

// Check checks the space of the replica that an event names.
func (s Space) Check(e *history.Event, r *Report) {
	if s.Size > s.Allowed() {
		r.Add(NotFreed, e, "%s has more than %d bytes of %s/%d: %+v", e.Client, s.Allowed(), e.Topic, e.Partition, s)
	}
}
