package lanes

import (
	"cmp"
	"math"
	"slices"

	"balsa/server/queue/share"
)

const (
	// urgentPerTurn is how many more urgent records overtake a waiting level before it gets one.
	urgentPerTurn = 20
)

// Fetch is one request for records. Select may be called for it several times, with other decisions
// in between.
type Fetch struct {
	Max int // records
	// Whole lets the fetch exceed Max to acquire the rest of a batch. A fair group allows that from
	// bulkFrom on.
	Whole bool
	// KeyRecords is how many records of one key an ordered group may give it; 0: one.
	KeyRecords int
	// Sorts says that the client puts urgent records first itself, so the response need not end after them.
	Sorts bool

	ahead     ahead
	urgent    *level // of its records, with aheadHigh
	number    uint32 // tells it from other fetches; 0: not given yet
	count     int
	lastBatch share.Offset // the last offset of the batch that it has acquired records from last
	key       sequence
	acquired  []share.Acquisition // ascending
	revisited []share.Offset      // the last offsets of the batches for which Revisits is true
}

// Revisits says whether a key that has had a turn in a batch needs it again for its next turn.
func (f *Fetch) Revisits(b share.Batch) bool { return slices.Contains(f.revisited, b.Last) }

// Acquired returns the records that the fetch has got, in ascending order.
func (f *Fetch) Acquired() []share.Acquisition { return f.acquired }

// lacks returns the first part of a range that no earlier Select has given the fetch. ok is false
// if it has the first record. That one was released since, but a response can have a record only
// once.
func (f *Fetch) lacks(r share.Range) (part share.Range, ok bool) {
	i, _ := slices.BinarySearchFunc(f.acquired, r.First, func(a share.Acquisition, o share.Offset) int { return cmp.Compare(a.Last, o) })
	if i < len(f.acquired) {
		r.Last = min(r.Last, f.acquired[i].First-1)
	}
	return r, r.First <= r.Last
}

// sequence has the records of an ordered key that a fetch has acquired in a row.
type sequence struct {
	key  uint64
	last share.Offset
	n    int
}

// Source has the records that the caller has read for a fetch.
type Source interface {
	// Batches returns neighbouring batches, one of which has an offset. It returns nil if that one was
	// not read.
	Batches(o share.Offset) []share.Batch
	// Admit says whether the response has room for one of the batches that were returned last.
	Admit(i int) bool
}

// Selection is the result of Select.
type Selection struct {
	Acquired []share.Acquisition // ascending
	Change   share.Change
	// Read has the records that the fetch would get next, if Outcome is MustRead.
	Read    share.Range
	Outcome Outcome
}

// Outcome says why Select has ended.
type Outcome uint8

// The outcomes.
const (
	Filled   Outcome = iota // the fetch can acquire no more
	Drained                 // no more of the records that were fed may be delivered now
	Isolated                // the response must have no other records: these failed often, or are urgent
	MustRead                // the source lacks the next record
)

// Select selects records for a fetch, turn by turn, and acquires them in the Leader. It sets the
// limits of args itself.
func (x *Index) Select(f *Fetch, args share.AcquireArgs, from Source) Selection {
	if x.advance(); x.lacksKeys() {
		return Selection{Outcome: Drained}
	}
	if f.number == 0 {
		x.fetches = max(x.fetches+1, 1)
		f.number = x.fetches
	}
	args.MaxRecords, args.RecordLimit = f.Max-f.count, !f.Whole || x.rules.Fair && !x.bulk(f)
	f.Sorts = f.Sorts || args.Others // the response has a backlog already
	args.Others = args.Others || f.count > 0
	s := selector{Index: x, fetch: f, now: args.Now, decision: x.leader.Take(args)}
	var out Selection
	out.Outcome, out.Read = s.run(from)
	for s.decision.Taken() > 0 && x.reachedUnwanted() {
		s.pass(x.unwanted.first().Last + 1)
	}
	out.Acquired, out.Change = s.decision.Done()
	if f.acquired = append(f.acquired, out.Acquired...); len(f.acquired) > len(out.Acquired) {
		slices.SortFunc(f.acquired, func(a, b share.Acquisition) int { return cmp.Compare(a.First, b.First) })
	}
	if out.Outcome == Isolated {
		x.short++
	} else if out.Outcome != MustRead && f.count > 0 && !f.Sorts {
		x.short = 0
	}
	if s.decision.Isolating() {
		out.Outcome = Isolated
	}
	return out
}

// selector is the state of one Select.
type selector struct {
	*Index
	fetch    *Fetch
	now      int64
	decision *share.Taking
}

// turn is the right of a lane to deliver up to n records.
type turn struct {
	level *level
	lane  *lane
	n     int
}

func (s *selector) run(from Source) (Outcome, share.Range) {
	f := s.fetch
	for !s.decision.Stopped() {
		// A fetch that is filled, or has isolated records, acquires only more records of the same
		// batch.
		closing := f.count >= f.Max || s.decision.Isolating()
		t, ok := s.nextTurn()
		if closing && (!ok || s.rules.Fair) {
			break
		}
		if !ok {
			return Drained, share.Range{}
		}
		next, ok := f.lacks(t.lane.first())
		if !ok {
			break
		}
		batches := from.Batches(next.First)
		if batches == nil && !closing {
			return MustRead, next
		}
		i, _ := slices.BinarySearchFunc(batches, next.First, func(b share.Batch, o share.Offset) int { return cmp.Compare(b.Last, o) })
		if closing && (batches == nil || batches[i].Last != f.lastBatch) || !from.Admit(i) {
			break
		}
		f.lastBatch = batches[i].Last
		first := f.count == 0
		if s.acquireTurn(t, &batches[i], next); f.count > 0 {
			s.noteAhead(t, first)
		}
		if !s.endsAhead() && !s.beforeBacklog(t.level) {
			s.selectNeighbours(t.level, batches, from)
		}
		if s.endsAhead() {
			return Isolated, share.Range{}
		}
	}
	return Filled, share.Range{}
}

// nextTurn selects the lane whose records go next.
func (s *selector) nextTurn() (t turn, ok bool) {
	if next, ok := s.continued(); ok {
		return next, true
	}
	t = s.levelTurn()
	if t.lane == nil {
		return t, false
	}
	if quiet := s.quietLane(t.level); quiet != nil {
		t.lane = quiet
	}
	if s.keepsOrder(t.lane.key) {
		s.fetch.key, t.n = sequence{key: t.lane.key}, max(s.fetch.KeyRecords, 1)
	} else if keys := len(t.level.heap.items); s.rules.Fair && keys > 1 {
		t.n = min(t.n, s.quantum(keys))
	}
	if s.rules.Limited {
		room, _, _ := s.room(t.lane.key, s.now)
		t.n = min(t.n, room)
	}
	return t, true
}

// levelTurn returns the turn of the most urgent level with an open lane, unless a less urgent one has
// been overtaken too often. That never delays the first of some records with high priority.
// With Rules.MaxRank the most urgent level always goes first.
func (s *selector) levelTurn() (t turn) {
	for i := range s.levels {
		v := &s.levels[i]
		switch l := s.front(v, s.now); {
		case len(v.lanes) == 0:
			v.overtaken = 0
		case l == nil:
		case s.rules.MaxRank > 0, t.lane == nil && i == 0 && !s.inHighs:
			return turn{v, l, math.MaxInt32}
		case t.lane == nil:
			t = turn{v, l, math.MaxInt32}
		case v.overtaken >= urgentPerTurn:
			return turn{v, l, min(v.overtaken, max(s.fetch.Max, urgentPerTurn)) / urgentPerTurn}
		}
	}
	return t
}

// quantum returns how many records one of so many keys gets in a turn.
func (s *selector) quantum(keys int) int {
	if !s.bulk(s.fetch) {
		return 1
	}
	return (s.fetch.Max-1)/min(keys, bulkTurns) + 1
}

// continued returns the turn of the ordered key that the fetch has just got records of, if it may get
// more: it still has them all, and the next one is due.
func (s *selector) continued() (t turn, ok bool) {
	k, v := s.fetch.key, s.levelOf(0)
	l := v.lanes[k.key]
	if k.n == 0 || k.n >= s.fetch.KeyRecords || l == nil || int(s.inFlight[k.key]) != k.n {
		return t, false
	}
	if first := s.trim(v, l); l.empty() || first.Until != 0 || l.first().First < k.last {
		s.refresh(v, l, s.now)
		return t, false
	}
	room, _, _ := s.room(k.key, s.now)
	return turn{v, l, min(room, s.fetch.KeyRecords-k.n)}, room > 0
}

// acquireTurn acquires the first records of a turn's lane. They begin in b.
func (s *selector) acquireTurn(t turn, b *share.Batch, r share.Range) {
	r.Last = min(r.Last, r.First+share.Offset(t.n)-1)
	next, n := s.acquire(t.level, b, r)
	if n > 0 {
		s.delivered(t.lane, share.Range{First: r.First, Last: next - 1})
		t.lane.turn, t.lane.fetch, t.lane.count = s.turns.give(t.lane.key), s.fetch.number, int32(n)
		if k := &s.fetch.key; s.keepsOrder(t.lane.key) {
			k.last, k.n = next-1, k.n+n
		}
	}
	s.change(t.level, t.lane, func() { t.lane.dropBelow(next) })
	if f := s.fetch; s.rules.Fair && !t.lane.empty() && t.lane.first().First <= b.Last && !f.Revisits(*b) {
		f.revisited = append(f.revisited, b.Last)
	}
	if s.rules.Limited {
		s.refreshKey(t.lane.key, s.now)
	} else {
		s.refresh(t.level, t.lane, s.now)
	}
}

// acquire acquires records of a level, from r.First on. It returns the offset after them, and their
// number.
func (s *selector) acquire(v *level, b *share.Batch, r share.Range) (next share.Offset, n int) {
	s.pass(r.First)
	before := s.decision.Taken()
	next = s.decision.Lock(*b, r.First, r.Last)
	if n = s.decision.Taken() - before; n == 0 {
		return next, 0
	}
	s.fetch.count += n
	s.inHighs = v == &s.levels[0]
	// A level is owed no more than its part of one fetch.
	v.overtaken = max(min(v.overtaken, max(s.fetch.Max, urgentPerTurn))-n*urgentPerTurn, 0)
	for i := len(s.levels) - 1; &s.levels[i] != v; i-- {
		if lower := &s.levels[i]; len(lower.lanes) > 0 {
			lower.overtaken += n
		}
	}
	return next, n
}

// pass discards the unwanted offsets below one.
func (s *selector) pass(below share.Offset) {
	for _, r := range s.Index.pass(below) {
		s.decision.Skip(r)
	}
}
