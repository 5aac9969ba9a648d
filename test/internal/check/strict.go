package check

import (
	"cmp"
	"slices"

	"balsa/test/internal/history"
)

// This file has the rules of Queue.Strict.

// The reasons in the dead letters of a queue without a TTL.
const (
	reasonRejected = "rejected"
	reasonLimit    = "delivery count limit reached"
)

// checkCounts checks that delivery counts begin at 1, and that each dead letter has the exact
// reason and count.
func (m *message) checkCounts() {
	if len(m.deliveries) > 0 && m.deliveries[0].Count < 1 {
		m.report.Add(Miscounted, m.deliveries[0], "%s has the delivery count %d", m.send.ID, m.deliveries[0].Count)
	}
	for _, death := range m.deaths {
		rejects := func(e *history.Event) bool { return e.Op == history.Reject && e.Count == death.Count }
		switch {
		case death.Group == "", death.Label == reasonLimit:
		case death.Label != reasonRejected:
			m.report.Add(WrongDeath, death, "%s died for the reason %q", death.ID, death.Label)
		case !slices.ContainsFunc(m.decisions, rejects):
			m.report.Add(WrongDeath, death, "%s was not rejected at delivery %d", death.ID, death.Count)
		}
	}
}

// checkLateDecisions checks that a decision fails once its delivery is over.
func (m *message) checkLateDecisions() {
	for _, e := range m.decisions {
		if e.Outcome != history.OK {
			continue
		}
		released := func(o *history.Event) bool { return o.Op == history.Release && o.Count == e.Count && o.Before(e) }
		if e.Op == history.Release && slices.ContainsFunc(m.decisions, released) {
			m.report.Add(OldReceipt, e, "%s released delivery %d of %s twice", e.Client, e.Count, e.ID)
		}
		for _, later := range m.spans() {
			if later.Count > e.Count && later.End <= e.Begin && m.forbids(later, e) {
				m.report.Add(OldReceipt, e, "%s of delivery %d of %s succeeded while %s had the message",
					e.Op, e.Count, e.ID, later.Client)
			}
		}
	}
}

// forbids reports whether a later delivery was still in flight when a decision was answered. The
// proof is its lock, or that its own decision succeeded afterwards.
func (m *message) forbids(later span, e *history.Event) bool {
	if e.End < later.held {
		return true
	}
	follows := func(o *history.Event) bool { return o.Count == later.Count && o.Outcome == history.OK && e.Before(o) }
	return e.Op != history.Release && later.Client != e.Client && slices.ContainsFunc(m.decisions, follows)
}

// checkKeyHolders checks that no answer has messages of a key while those of another are locked.
func checkKeyHolders(messages []*message, r *Report) {
	for key, spans := range spansByKey(messages) {
		slices.SortStableFunc(spans, byEnd)
		var locked []span
		for _, s := range spans {
			locked = slices.DeleteFunc(locked, func(l span) bool { return l.held <= s.End })
			for _, l := range locked {
				// A paused worker may read an answer that is older than l, and whose lock has
				// ended.
				if !sameAnswer(l.Event, s.Event) && (s.End < s.held || s.Begin >= l.End) {
					r.Add(TwoHolders, s.Event, "%s got %s of key %s while %s had %s",
						s.Client, s.ID, key, l.Client, l.ID)
				}
			}
			locked = append(locked, s)
		}
	}
}

// checkDeadLetters checks that each dead letter has the record of a message that was sent.
func checkDeadLetters(deaths []*history.Event, known *records, r *Report) {
	for _, e := range deaths {
		if len(known.sends[e.ID]) == 0 {
			r.Add(Changed, e, "nobody has sent the dead letter %s", e.ID)
		}
	}
}

// checkMessageIDs checks that SQS gives all clients the same MessageId for a message.
func checkMessageIDs(events []*history.Event, known *records, r *Report) {
	first := map[string]string{}
	for _, e := range events {
		first[e.ID] = cmp.Or(first[e.ID], e.MessageID)
		if e.MessageID != "" && e.MessageID != first[e.ID] && !known.storedAgain[e.ID] {
			r.Add(Doubled, e, "%s is stored as %s and as %s", e.ID, first[e.ID], e.MessageID)
		}
	}
}
