package check

import (
	"cmp"
	"slices"
	"time"

	"balsa/test/internal/history"
)

// Queue describes a queue that its workers have emptied.
type Queue struct {
	// Groups has the labels of the messages that each group wants; nil: all.
	Groups map[string][]string
	// AllSeen says that no answer was lost, so a worker has got each delivery that was counted.
	AllSeen       bool
	Ordered       bool
	MaxDeliveries int
	Window        time.Duration // of the deduplication; 0: there is none
	TTL           time.Duration // 0: for ever
	Skew          time.Duration // by how much clocks differ

	Fair       bool
	Unique     bool // an id is taken until its message is done, whatever Window says
	RatePeriod time.Duration
	ConfigLag  time.Duration // until a changed limit has reached the leaders; 0: it may take any time

	// Strict adds the rules of strict.go, and compares a message of an ordered queue with all
	// earlier ones of its key. The queue must have no TTL, purge, cancellation or redrive.
	Strict bool
}

// Check checks the events of the queue.
func (q Queue) Check(events []*history.Event, r *Report) {
	purges, filters := of(events, history.Purge), of(events, history.Filter)
	known := locate(events, func(sends []*history.Event, by time.Duration) bool { return q.mayRepeat(sends, by, events) }, r)
	about := groupBy(of(events, history.Receive, history.Accept, history.Release, history.Reject, history.Extend, history.Cancel, history.Dead), byID)
	limits, turns := groupBy(of(events, history.Limit), byGroup), groupBy(of(events, history.Turn), byGroup)
	freed := groupBy(of(events, history.Freed), placeOf)
	for group, labels := range q.Groups {
		var messages []*message
		for _, send := range of(events, history.Send) {
			if sends := known.sends[send.ID]; sends[0] == send && !known.storedAgain[send.ID] {
				m := newMessage(q, group, sends, about[send.ID], purges, r)
				m.wanted = labels == nil || slices.Contains(labels, send.Label)
				m.allowed = m.wanted || slices.ContainsFunc(filters, func(f *history.Event) bool { return f.Group == group && f.Label == send.Label })
				m.place, m.placed = known.places[send.ID]
				m.check()
				m.checkFreed(freed)
				messages = append(messages, m)
			}
		}
		if q.Ordered {
			checkKeyOrder(slices.Clone(messages), r)
		}
		if q.Ordered && q.Strict {
			checkKeyHolders(messages, r)
		}
		q.checkLimits(messages, limits[group], r)
		q.checkTurns(messages, turns[group], r)
		checkPartitions(messages, of(events, history.Led), r)
	}
	q.checkPauses(events, r)
	checkConsumed(events, known, freed, r)
	if q.Unique {
		q.checkFreedIDs(events, r)
	}
	if q.Strict {
		checkDeadLetters(of(events, history.Dead), known, r)
		checkMessageIDs(events, known, r)
	}
	checkTallies(of(events, history.Tally), r)
}

// mayRepeat reports whether the window of a message's first send can have ended by a time. A purge
// may end it, too.
func (q Queue) mayRepeat(sends []*history.Event, by time.Duration, events []*history.Event) bool {
	for _, e := range sends {
		if e.Outcome == history.OK { // a late answer may name the offset of the duplicate, which is never delivered
			by = max(by, e.End)
		}
	}
	purged := slices.ContainsFunc(of(events, history.Purge), func(p *history.Event) bool { return !p.Before(sends[0]) && p.Begin <= by })
	if q.Unique {
		return purged || q.mayBeDone(sends[0], events, by)
	}
	return purged || by-sends[0].Begin >= q.Window-q.Skew
}

// checkKeyOrder checks that a message is delivered only when the earlier ones of its key are done,
// or together with them.
func checkKeyOrder(messages []*message, r *Report) {
	messages = slices.DeleteFunc(messages, func(m *message) bool { return !m.placed || !m.wanted })
	slices.SortFunc(messages, func(a, b *message) int { return cmp.Compare(a.place.offset, b.place.offset) })
	type predecessor struct {
		*message
		anyOpenUntil time.Duration // the latest openUntil up to here, which ends the search
	}
	earlier := map[string][]predecessor{} // by key
	for _, m := range messages {
		before := earlier[m.send.Key]
		for _, d := range m.deliveries {
			together := func(e *history.Event) bool { return sameAnswer(e, d) }
			for i := len(before) - 1; i >= 0 && d.End < before[i].anyOpenUntil; i-- {
				if b := before[i]; d.End < b.openUntil() && !slices.ContainsFunc(b.deliveries, together) {
					r.Add(Reordered, d, "%s got %s of key %s while %s was not done", d.Client, d.ID, d.Key, b.send.ID)
					return
				}
			}
		}
		switch {
		case len(m.deliveries) == 0 && (m.mayBeRemoved() || len(m.cancels) > 0):
		case m.Strict && len(before) > 0:
			earlier[m.send.Key] = append(before, predecessor{m, max(m.openUntil(), before[len(before)-1].anyOpenUntil)})
		default:
			earlier[m.send.Key] = []predecessor{{m, m.openUntil()}}
		}
	}
}

// sameAnswer reports whether a worker got two deliveries with one call.
func sameAnswer(a, b *history.Event) bool { return a.Client == b.Client && a.End == b.End }

// checkTallies checks that all who counted a group's messages have the same number.
func checkTallies(tallies []*history.Event, r *Report) {
	for group, tallies := range groupBy(tallies, byGroup) {
		for _, e := range tallies[1:] {
			if first := tallies[0]; e.Count != first.Count {
				r.Add(Miscounted, e, "group %s has %d messages by %s, and %d by %s", group, first.Count, first.Label, e.Count, e.Label)
			}
		}
	}
}
