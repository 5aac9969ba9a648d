package check

import (
	"cmp"
	"slices"
	"time"

	"balsa/test/internal/history"
)

// span is a delivery with the times that the history proves.
type span struct {
	*history.Event
	earliest time.Duration // the leader has decided the delivery between this time and End
	held     time.Duration // the message was certainly in flight until then; it may be before End
}

func byEarliest(a, b span) int { return cmp.Compare(a.earliest, b.earliest) }

func byEnd(a, b span) int { return cmp.Compare(a.End, b.End) }

// spans returns the deliveries of the message.
func (m *message) spans() (spans []span) {
	margin := m.Skew + rounding
	earliest := max(m.send.Begin, m.send.Begin+m.send.Span-margin)
	for _, d := range m.deliveries {
		earliest = max(earliest, d.Begin)
		s := span{Event: d, earliest: earliest, held: max(d.Begin+d.Span, d.Until) - margin}
		for _, e := range m.decisions {
			switch {
			case e.Count != d.Count:
			case e.Op == history.Extend:
				s.held = min(s.held, e.Begin+e.Span-margin)
			default:
				s.held = min(s.held, e.Begin)
			}
		}
		for _, p := range m.purges {
			s.held = min(s.held, p.Begin)
		}
		spans, earliest = append(spans, s), max(earliest, s.held)
	}
	return spans
}

func spansByKey(messages []*message) map[string][]span {
	byKey := map[string][]span{}
	for _, m := range messages {
		byKey[m.send.Key] = append(byKey[m.send.Key], m.spans()...)
	}
	return byKey
}

// keyLimit returns the largest limit that can have applied between two times.
type keyLimit func(from, to time.Duration) int

// findCrowd returns deliveries that were in flight at the same time, and are more than the limit.
// It returns nil if there are none. The last one has arrived last.
func findCrowd(all []span, limit keyLimit) []span {
	slices.SortStableFunc(all, byEnd)
	var held []span
	for _, d := range all {
		crowd := []span{d}
		if d.held >= d.End {
			held = append(slices.DeleteFunc(held, func(h span) bool { return h.held < d.End }), d)
			crowd = held
		}
		// The others were in flight when the leader decided the last one. Earlier limits do not
		// matter.
		last := slices.MaxFunc(crowd, byEarliest)
		if len(crowd) > limit(last.earliest, d.End) {
			return crowd
		}
	}
	return nil
}

// findBurst returns deliveries that were decided within less than a period, and are more than the
// limit. It returns nil if there are none.
func findBurst(all []span, period time.Duration, limit keyLimit) []span {
	slices.SortStableFunc(all, byEarliest)
	var burst []span
	for i, first := range all {
		end := first.earliest + period
		burst = burst[:0]
		for _, d := range all[i:] {
			if d.earliest >= end {
				break
			}
			if d.End < end {
				burst = append(burst, d)
			}
		}
		if len(burst) > 0 && len(burst) > limit(first.earliest, end) {
			return burst
		}
	}
	return nil
}
