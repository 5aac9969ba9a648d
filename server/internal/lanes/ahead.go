package lanes

// Kafka's clients hand out the records of a response by offset. A record with high priority, or one of
// a quiet key, is usually the newest, so it would be the last of hundreds. So a response that has such
// records ends before the backlog.

// maxShortResponses is how many responses in a row may end early. Then one is filled, or a steady flow
// of urgent records would keep the backlog from workers that have time for it.
const maxShortResponses = 8

// ahead says why the records of a fetch go ahead of the backlog.
type ahead uint8

const (
	notAhead   ahead = iota
	aheadQuiet       // they are all that their keys had waiting
	aheadHigh        // some have high priority
)

// noteAhead updates Fetch.ahead after a turn. first says that the fetch had no records before.
func (s *serving) noteAhead(t turn, first bool) {
	switch f := s.fetch; {
	case f.Sorts || s.short >= maxShortResponses || f.ahead == aheadHigh:
	case s.rules.Priorities && t.level == &s.levels[0] && (first || f.ahead == aheadQuiet):
		f.ahead = aheadHigh
	case s.rules.Fair && t.lane.empty() && (first || f.ahead == aheadQuiet):
		f.ahead = aheadQuiet
	default:
		f.ahead = notAhead
	}
}

// endsAhead says whether the response ends here, because the backlog comes next.
func (s *serving) endsAhead() bool {
	if s.fetch.ahead == notAhead {
		return false
	}
	v := s.mostUrgent()
	if s.fetch.ahead == aheadHigh {
		return v != &s.levels[0]
	}
	return v != nil && v.line.items[0].n >= bulkFrom
}

// Urgent says whether the next record has high priority.
func (x *Index) Urgent(now int64) bool {
	return x.rules.Priorities && x.front(&x.levels[0], now) != nil
}
