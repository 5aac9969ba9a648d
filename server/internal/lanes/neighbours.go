package lanes

import (
	"cmp"
	"slices"

	"balsa/server/share"
)

// takeNeighbours locks the other waiting records of the batches that were read for a turn, up to the
// share of each key. So keys with similar backlogs are delivered in whole batches.
func (s *serving) takeNeighbours(t turn, batches []share.Batch, from Source) {
	keys := len(t.level.line.items)
	if keys <= 1 || t.level != s.mostUrgent() {
		return
	}
	for i := range batches {
		if s.taking.Stopped() {
			return
		}
		s.pass(batches[i].Last + 1)
		for _, r := range s.neighbours(t.level, &batches[i], int32(s.share(keys))) {
			if !from.Admit(i) {
				return
			}
			s.lock(t.level, &batches[i], r)
		}
	}
}

// mostUrgent returns the first level with an open lane, or nil.
func (s *serving) mostUrgent() *level {
	for i := range s.levels {
		if s.front(&s.levels[i], s.now) != nil {
			return &s.levels[i]
		}
	}
	return nil
}

// neighbours chooses records of a batch that were never delivered, until the fetch is filled. Their
// lanes drop them when they come first.
func (s *serving) neighbours(v *level, b *share.Batch, most int32) (chosen []share.Range) {
	var at share.Run
	room := s.fetch.Max - s.fetch.taken
	for i, r := range b.Records {
		if room == 0 || r.Offset >= s.next {
			break
		}
		entered := i == 0 || r.Offset > at.Last
		if entered {
			at = s.leader.At(r.Offset)
		}
		if at.State != share.Available || at.Until != 0 || at.DeliveryCount > 0 || s.levelOf(r.Priority) != v || !s.count(v.lanes[r.Key], r.Offset, most) {
			continue
		}
		if n := len(chosen); n > 0 && chosen[n-1].Last+1 == r.Offset && !entered {
			chosen[n-1].Last++
		} else {
			chosen = append(chosen, share.Range{First: r.Offset, Last: r.Offset})
		}
		room--
	}
	return chosen
}

// count counts a neighbour for its lane, which may be nil. It returns false if the lane has had its
// share of the fetch. Only a lane's first record counts as its turn, or older ones could starve.
func (s *serving) count(l *lane, o share.Offset, most int32) bool {
	if l == nil {
		return false
	}
	if l.fetch != s.fetch.number {
		l.fetch, l.taken = s.fetch.number, 0
	}
	if l.taken >= most {
		return false
	}
	if l.taken++; l.first().First == o {
		s.turns++
		l.turn = s.turns
	}
	return true
}

// recordsFrom returns the ascending records from an offset on.
func recordsFrom(records []share.Record, from share.Offset) []share.Record {
	i, _ := slices.BinarySearchFunc(records, from, func(r share.Record, o share.Offset) int { return cmp.Compare(r.Offset, o) })
	return records[i:]
}
