package lanes

import "slices"

// Kafka's clients hand out the records of a response by offset. A record with high priority, or one of
// a quiet key, is usually the newest, so it would be the last of hundreds. So a response that has such
// records ends before the backlog.

// maxShortResponses is how many responses in a row may end early. Then one is filled, or a steady flow
// of urgent records would keep the backlog from workers that have time for it.
const maxShortResponses = 8

// maxQuietSearch is the largest number of open lanes among which a fetch looks for quiet ones. More
// lanes keep their strict turns.
const maxQuietSearch = 64

// ahead says why the records of a fetch go ahead of the backlog.
type ahead uint8

const (
	notAhead   ahead = iota
	aheadQuiet       // they are all that their keys had waiting
	aheadHigh        // some have high priority
)

// noteAhead updates Fetch.ahead after a turn. first says that the fetch had no records before.
func (s *selector) noteAhead(t turn, first bool) {
	switch f := s.fetch; {
	case f.Sorts || s.short >= maxShortResponses || f.ahead == aheadHigh:
	case s.isUrgent(t.level) && (first || f.ahead == aheadQuiet):
		f.ahead, f.urgent = aheadHigh, t.level
	case s.rules.Fair && t.lane.empty() && (first || f.ahead == aheadQuiet):
		f.ahead = aheadQuiet
	default:
		f.ahead = notAhead
	}
}

// isUrgent says whether the records of a level have high priority, or a numeric one above 0.
func (x *Index) isUrgent(v *level) bool {
	if most := x.rules.MaxRank; most > 0 {
		return v != &x.levels[most]
	}
	return x.rules.Priorities && v == &x.levels[0]
}

// endsAhead says whether the response ends here, because the backlog comes next.
func (s *selector) endsAhead() bool {
	if s.fetch.ahead == notAhead {
		return false
	}
	v := s.mostUrgent()
	if s.fetch.ahead == aheadHigh {
		return v != s.fetch.urgent
	}
	return v != nil && v != &s.levels[0] && v.heap.items[0].isBacklog() && s.quietLane(v) == nil
}

func (l *lane) isBacklog() bool { return l.n >= bulkFrom }

// quietLane returns a lane that goes before the backlog whose turn it is, or nil. One turn empties it,
// and its key has no more records in flight. Without this, both would share a response.
func (s *selector) quietLane(v *level) *lane {
	f := s.fetch
	if !s.rules.Fair || f.Sorts || f.Max < bulkFrom || s.short >= maxShortResponses ||
		f.count > 0 && f.ahead != aheadQuiet || len(v.heap.items) > maxQuietSearch || v != s.mostUrgent() {
		return nil
	}
	for front := s.front(v, s.now); front != nil && front.isBacklog(); front = s.front(v, s.now) {
		var quiet *lane
		most := int64(s.quantum(len(v.heap.items)))
		for _, l := range v.heap.items {
			if !l.isBacklog() && l.n <= most && l.load <= front.load && (quiet == nil || l.rank < quiet.rank) {
				quiet = l
			}
		}
		if quiet == nil {
			break
		}
		if s.refresh(v, quiet, s.now); quiet.position >= 0 && quiet.load <= front.load {
			return quiet
		}
	}
	return nil
}

// beforeBacklog says whether the response has only records of quiet keys, while a backlog waits in a
// level. It then acquires no neighbours, which could be records of the backlog.
func (s *selector) beforeBacklog(v *level) bool {
	return s.fetch.ahead == aheadQuiet && len(v.heap.items) <= maxQuietSearch &&
		slices.ContainsFunc(v.heap.items, (*lane).isBacklog)
}

// Urgent says whether the next record has high priority.
func (x *Index) Urgent(now int64) bool {
	return x.rules.Priorities && x.front(&x.levels[0], now) != nil
}
