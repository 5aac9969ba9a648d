package lanes

import (
	"cmp"
	"slices"

	"balsa/server/queue/share"
)

// Strict turns among many keys would read a batch for each record. So a fetch of a fair group also
// acquires other records of the batches that were read for a turn: their neighbours.

const (
	// bulkFrom is the size from which a fetch may acquire any neighbour, also one that is not the
	// oldest record of its key. Keys with similar backlogs are then delivered in whole batches.
	bulkFrom = 100
	// bulkTurns is how many turns fill such a fetch at most, if keys have enough records. A smaller
	// quantum for each key would leave holes in batches that have to be read again.
	bulkTurns = 8
)

func (x *Index) bulk(f *Fetch) bool {
	return x.rules.Fair && !x.rules.holdsKeys() && f.Max >= bulkFrom
}

// SelectsNeighbours says whether Select needs the keys and priorities of the records that the
// caller reads for a fetch.
func (x *Index) SelectsNeighbours(f *Fetch) bool {
	return x.bulk(f) || x.rules.Fair && 1 < f.Max && f.Max < x.lanes && (f.KeyRecords <= 1 || !x.rules.Ordered)
}

// selectNeighbours acquires other records of a level in the batches that were read for a turn.
func (s *selector) selectNeighbours(v *level, batches []share.Batch, from Source) {
	keys := len(v.heap.items)
	if keys <= 1 || !s.SelectsNeighbours(s.fetch) || s.decision.Isolating() || v != s.mostUrgent() {
		return
	}
	for i := 0; i < len(batches) && !s.decision.Stopped(); i++ {
		if s.fetch.count >= s.fetch.Max && batches[i].Last != s.fetch.lastBatch {
			continue
		}
		if s.bulk(s.fetch) {
			s.selectBulk(v, &batches[i], int32(s.quantum(keys)), func() bool { return from.Admit(i) })
		} else if keys > s.fetch.Max {
			s.selectFirsts(v, &batches[i], s.turns.last-int64(keys/2), func() bool { return from.Admit(i) })
		}
	}
}

// selectFirsts gives a turn to the open lanes whose first record is in a batch, if their last turn
// is old. So a key waits at most twice as long as with strict turns.
func (s *selector) selectFirsts(v *level, b *share.Batch, old int64, admit func() bool) {
	for _, r := range b.Records {
		l := v.lanes[r.Key]
		isNext := func() bool { return l.position >= 0 && l.first().First == r.Offset }
		if l == nil || l.turn > old || !isNext() || s.load(l.key) > s.leastLoad(v) {
			continue
		}
		if s.refresh(v, l, s.now); !isNext() {
			continue
		}
		next, ok := s.fetch.lacks(l.first())
		if !ok || s.decision.Stopped() || !admit() {
			return
		}
		s.acquireTurn(turn{v, l, 1}, b, next)
	}
}

// selectBulk acquires the waiting records of a batch, up to a quantum for each key.
func (s *selector) selectBulk(v *level, b *share.Batch, most int32, admit func() bool) {
	s.pass(b.Last + 1)
	for _, r := range s.neighbours(v, b, most) {
		if !admit() {
			return
		}
		next, _ := s.acquire(v, b, r)
		// A lane takes its new position in the heap when it comes first.
		for _, record := range recordsFrom(b.Records, r.First) {
			if record.Offset >= next {
				break
			}
			s.addInFlight(watched{offset: record.Offset, key: record.Key, turn: s.turns.last})
		}
	}
}

// leastLoad returns the load of the key that is next in a level.
func (s *selector) leastLoad(v *level) int32 {
	if l := s.front(v, s.now); l != nil {
		return l.load
	}
	return 0
}

// mostUrgent returns the first level with an open lane, or nil.
func (s *selector) mostUrgent() *level {
	for i := range s.levels {
		if s.front(&s.levels[i], s.now) != nil {
			return &s.levels[i]
		}
	}
	return nil
}

// neighbours selects records of a batch that were never delivered, until the fetch is filled. Their
// lanes drop them when they come first.
func (s *selector) neighbours(v *level, b *share.Batch, most int32) (chosen []share.Range) {
	var at share.Run
	heavy := s.leastLoad(v) + most // a key with more records in flight gets none
	room := s.fetch.Max - s.fetch.count
	if s.fetch.Whole {
		room = len(b.Records)
	}
	for i, r := range b.Records {
		if room <= 0 || r.Offset >= s.next {
			break
		}
		entered := i == 0 || r.Offset > at.Last
		if entered {
			at = s.leader.At(r.Offset)
		}
		waits := at.State == share.Available && at.Until == 0 && at.DeliveryCount == 0
		if !waits || s.levelFor(r) != v || s.load(r.Key) > heavy ||
			!s.countNeighbour(v.lanes[r.Key], r.Offset, most) {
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

// countNeighbour counts a neighbour for its lane, which may be nil. It returns false if the lane
// has had its quantum in this fetch. Only a lane's first record counts as its turn, or older ones
// could starve.
func (s *selector) countNeighbour(l *lane, o share.Offset, most int32) bool {
	if l == nil {
		return false
	}
	if l.fetch != s.fetch.number {
		l.fetch, l.count = s.fetch.number, 0
	}
	if l.count >= most {
		return false
	}
	if l.count++; l.first().First == o {
		l.turn = s.turns.give(l.key)
	}
	return true
}

// recordsFrom returns the ascending records from an offset on.
func recordsFrom(records []share.Record, from share.Offset) []share.Record {
	i, _ := slices.BinarySearchFunc(records, from, func(r share.Record, o share.Offset) int { return cmp.Compare(r.Offset, o) })
	return records[i:]
}
