package check

import (
	"math"
	"slices"
	"strings"
	"time"

	"balsa/test/internal/history"
)

// checkLimits checks the limits by key of a group. changes are its Limit events.
func (q Queue) checkLimits(messages []*message, changes []*history.Event, r *Report) {
	byKey := spansByKey(messages)
	for key, changes := range groupBy(changes, func(e *history.Event) string { return e.Key }) {
		kinds := groupBy(changes, func(e *history.Event) string { return e.Label })
		if crowd := findCrowd(byKey[key], q.limitOf(kinds[history.InFlight])); crowd != nil {
			last := crowd[len(crowd)-1].Event
			r.Add(OverLimit, last, "key %s has %d messages in flight: %s", key, len(crowd), idsOf(crowd))
		}
		if burst := findBurst(byKey[key], q.RatePeriod-q.Skew-rounding, q.limitOf(kinds[history.Rate])); burst != nil {
			last := burst[len(burst)-1].Event
			r.Add(OverRate, last, "key %s has %d deliveries within %v: %s", key, len(burst), q.RatePeriod, idsOf(burst))
		}
	}
}

// limitOf returns the limit that some changes set, one after the other.
func (q Queue) limitOf(changes []*history.Event) keyLimit {
	return func(from, to time.Duration) int {
		largest := history.NoLimit
		for _, e := range changes {
			replaces := func(later *history.Event) bool {
				return q.ConfigLag > 0 && e.Before(later) && later.Outcome == history.OK && later.End+q.ConfigLag < from
			}
			switch {
			case !mayHaveHappened(e, to), slices.ContainsFunc(changes, replaces):
			case e.Count == history.NoLimit:
				return math.MaxInt
			default:
				largest = max(largest, e.Count)
			}
		}
		if largest == history.NoLimit {
			return math.MaxInt
		}
		return largest
	}
}

func idsOf(spans []span) string {
	var ids []string
	for _, s := range spans {
		ids = append(ids, s.ID)
	}
	return strings.Join(ids, ", ")
}

// checkPauses checks that a paused queue delivers nothing, once its leaders must know of the pause.
func (q Queue) checkPauses(events []*history.Event, r *Report) {
	for _, pause := range of(events, history.Pause) {
		for _, d := range of(events, history.Receive) {
			if q.ConfigLag > 0 && pause.Outcome == history.OK &&
				d.Begin > pause.End+q.ConfigLag && d.End < pause.End+pause.Span {
				r.Add(WhilePaused, d, "%s got %s, although %s has paused the queue", d.Client, d.ID, pause.Client)
			}
		}
	}
}

// checkCancels checks that a cancelled message was not in flight, and that nothing happens to it later.
func (m *message) checkCancels() {
	for _, c := range m.cancels {
		if c.Outcome != history.OK {
			continue
		}
		for _, s := range m.spans() {
			if s.earliest > c.End || s.held > c.End {
				m.report.Add(AfterCancel, s.Event, "%s has %s, although %s has cancelled it", s.Client, c.ID, c.Client)
			}
		}
		if i := slices.IndexFunc(m.deaths, func(death *history.Event) bool { return death.Group != "" }); i >= 0 {
			m.report.Add(AfterCancel, m.deaths[i], "%s died in %s, although %s has cancelled it", c.ID, m.group, c.Client)
		}
	}
}

// mayBeDone reports whether all groups that want a message can have ended it until a time.
func (q Queue) mayBeDone(send *history.Event, events []*history.Event, by time.Duration) bool {
	for group, labels := range q.Groups {
		ends := func(e *history.Event) bool {
			return e.ID == send.ID && (e.Group == group || e.Group == "") && (e.Op == history.Dead || mayHaveHappened(e, by))
		}
		if (labels == nil || slices.Contains(labels, send.Label)) &&
			!slices.ContainsFunc(of(events, history.Accept, history.Reject, history.Cancel, history.Dead), ends) {
			return false
		}
	}
	return true
}

// checkFreedIDs checks that a queue with unique ids stores a message again once all groups have ended
// it.
func (q Queue) checkFreedIDs(events []*history.Event, r *Report) {
	ends := groupBy(of(events, history.Accept, history.Cancel), byID)
	for _, send := range of(events, history.Send) {
		groups := map[string]bool{}
		for _, e := range ends[send.ID] {
			if send.Outcome == history.OK && send.Offset >= 0 && e.Before(send) && placeOf(e) == placeOf(send) {
				groups[e.Group] = true
			}
		}
		if len(groups) == len(q.Groups) {
			r.Add(Lost, send, "%s counts as a duplicate of %v, which is done", send.ID, placeOf(send))
		}
	}
}
