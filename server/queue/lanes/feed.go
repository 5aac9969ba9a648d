package lanes

import (
	"math"

	"balsa/protocol/rules/priority"
	"balsa/server/queue/share"
)

// Need names records that the index needs.
type Need struct {
	From, To share.Offset // To is exclusive; the caller may feed fewer records, or more
	Kind     NeedKind
	Urgent   bool // records with high priority may be among them
}

// NeedKind says why records are needed.
type NeedKind uint8

// The kinds of needs.
const (
	Nothing NeedKind = iota
	// InFlight records were acquired without the index. With limits or an order, nothing is
	// delivered until their keys are known. A fair group needs the keys only when it has a choice.
	InFlight
	// Returned records were released, or their delay has ended.
	Returned
	// Unread records are new to the index. Feed needs their delays.
	Unread
	// Prescanned records are Unread ones further ahead, of which the index keeps those with high
	// priority. It prescans while it is full, and after a failover.
	Prescanned
)

// Need returns the records below end that the index needs before it can select the right one.
// An index whose rules let the oldest record go first asks only for the next records, so a
// new leader does not read a whole backlog.
func (x *Index) Need(end share.Offset, now int64) Need {
	x.advance()
	if x.lacksKeys() {
		return x.NeedInFlight()
	}
	if !x.returned.empty() && x.returned.first().First < end {
		r := x.returned.first()
		return Need{From: r.First, To: min(r.Last+1, end), Kind: Returned, Urgent: x.rules.Prioritized()}
	}
	full := x.Full()
	if x.rules.MaxRank > 0 && x.next < end && !full {
		return Need{From: x.next, To: end, Kind: Unread, Urgent: true}
	}
	if x.rules.Priorities && x.prescanned < end {
		if x.prescanned == x.next && !full {
			return Need{From: x.next, To: end, Kind: Unread, Urgent: true}
		}
		if !x.rules.Filtered && x.mayPrescan() {
			return Need{From: x.prescanned, To: end, Kind: Prescanned, Urgent: true}
		}
	}
	if x.next < end && !full && (x.rules.Fair || x.front(x.levelOf(priority.Normal), now) == nil) {
		return Need{From: x.next, To: end, Kind: Unread}
	}
	if need := x.NeedInFlight(); x.lanes > 1 && need.To <= end { // a record may be handed over before it is written
		return need
	}
	return Need{}
}

// NeedInFlight is Need for the records in flight only.
func (x *Index) NeedInFlight() Need {
	if x.advance(); x.unknown.empty() {
		return Need{}
	}
	r := x.unknown.first()
	return Need{From: r.First, To: r.Last + 1, Kind: InFlight}
}

// lacksKeys says whether nothing can be delivered until the keys of the records in flight are known.
func (x *Index) lacksKeys() bool { return x.rules.holdsKeys() && !x.unknown.empty() }

// NeedBelow is Need for a caller that wants Fed to reach an offset.
func (x *Index) NeedBelow(to, end share.Offset, now int64) Need {
	switch next := x.Fed(); {
	case next >= min(to, end) || x.Full():
		return Need{}
	case x.lacksKeys():
		return x.Need(end, now)
	default:
		return Need{From: next, To: end, Kind: Unread}
	}
}

// mayPrescan says whether there is room for more records with high priority. They may exceed the
// Bounds by a quarter.
func (x *Index) mayPrescan() bool {
	b := x.bounds
	wider := Bounds{Lanes: b.Lanes + b.Lanes/4, Bytes: b.Bytes + b.Bytes/4, Runs: b.Runs + b.Runs/4}
	return !x.exceeds(wider, x.prescanned)
}

// advance moves the index past the records that need not be read, because they do not wait.
func (x *Index) advance() {
	x.keepOnly(&x.unknown, func(r share.Run) bool { return r.State == share.Acquired })
	// An ordered group stays before records in flight until it has their keys. If one is released
	// meanwhile, nothing else would put it into its lane.
	if !x.rules.Ordered || x.unknown.empty() {
		x.next = x.leader.NextAvailable(x.next, x.rules.Ordered)
	}
	if x.prescanned > x.next {
		x.prescanned = x.leader.NextAvailable(x.prescanned, false)
	} else {
		x.prescannedFrom, x.prescanned = x.next, x.next
	}
	x.keepOnly(&x.returned, func(r share.Run) bool { return r.State == share.Available && r.Until == 0 })
	if !x.returned.empty() && x.returned.first().First >= x.prescanned {
		x.returned = offsets{} // they are read when the index reaches them
	}
}

// keepOnly drops the first offsets of a set until one has a wanted state.
func (x *Index) keepOnly(s *offsets, wanted func(share.Run) bool) {
	for !s.empty() {
		r := x.leader.At(s.first().First)
		if wanted(r) {
			return
		}
		s.dropBelow(r.Last + 1)
	}
}

// Fed returns the offset below which all records were fed.
func (x *Index) Fed() share.Offset {
	x.advance()
	return x.next
}

// Idle says whether no record below an offset can be delivered, and all of them were fed.
// The caller may then hand over the records from there on without it, unless keys have limits or an
// order.
func (x *Index) Idle(below share.Offset, now int64) bool {
	return x.Fed() == below && x.returned.empty() && x.Open(now) == 0
}

// Feed gives the index the batches that were read for a Need. The first batch has need.From,
// and there are no gaps between them. Records that the group's filter does not want are
// marked, or left out if they lie beyond the window. The result has the delays of new records, and
// discards offsets without a wanted record. Feed does nothing if the need has changed meanwhile.
func (x *Index) Feed(need Need, batches []share.Batch, now int64) share.Change {
	if len(batches) == 0 {
		return share.Change{}
	}
	f := feeding{Index: x, kind: need.Kind, now: now, lowestHigh: math.MaxInt64}
	end := batches[len(batches)-1].Last + 1
	switch x.advance(); need.Kind {
	case InFlight:
		f.feedSet(&x.unknown, batches, end)
	case Returned:
		f.feedSet(&x.returned, batches, end)
	case Unread:
		if batches[0].First <= x.next {
			f.feed(batches, x.next, end)
			x.next, x.prescanned = max(x.next, end), max(x.prescanned, end)
		}
	case Prescanned:
		if batches[0].First <= x.prescanned {
			f.feed(batches, x.prescanned, end)
			x.prescanned = max(x.prescanned, end)
		}
	case Nothing:
	}
	return f.done()
}

// feeding is the state of one Feed.
type feeding struct {
	*Index
	kind       NeedKind
	now        int64
	run        share.Run // the last one that was looked up
	known      bool      // run is set
	delayed    []share.Record
	missing    []share.Range // in the window
	lowestHigh share.Offset  // of the Returned records with high priority
}

// feedSet feeds the records of a set that the batches have, and takes them out of it.
func (f *feeding) feedSet(s *offsets, batches []share.Batch, end share.Offset) {
	for !s.empty() && batches[0].First <= s.first().First && s.first().First < end {
		r := s.first()
		to := min(r.Last+1, end)
		for batches[0].Last < r.First {
			batches = batches[1:]
		}
		f.feed(batches, r.First, to)
		s.dropBelow(to)
	}
}

// feed feeds the offsets between from and to, which is exclusive.
func (f *feeding) feed(batches []share.Batch, from, to share.Offset) {
	for i := range batches {
		b := &batches[i]
		if b.First >= to {
			return
		}
		next, last := max(b.First, from), min(b.Last, to-1)
		if b.Records == nil && !b.Skip {
			f.records(share.Record{Offset: next}, last)
			continue
		}
		for _, r := range recordsFrom(b.Records, next) {
			if r.Offset > last {
				break
			}
			f.hole(next, r.Offset-1)
			f.records(r, r.Offset)
			next = r.Offset + 1
		}
		f.hole(next, last)
	}
}

// hole notes offsets that have no record, or none that the group wants.
func (f *feeding) hole(first, last share.Offset) {
	switch r := (share.Range{First: first, Last: last}); {
	case first > last:
	case f.kind == Unread:
		f.unwanted.add(r)
	case f.kind == Returned:
		f.missing = append(f.missing, r)
	}
}

// records feeds the records from r.Offset up to last, which are all like r.
func (f *feeding) records(r share.Record, last share.Offset) {
	for r.Offset <= last {
		if !f.known || r.Offset < f.run.First || r.Offset > f.run.Last {
			f.run, f.known = f.leader.At(r.Offset), true
		}
		alike := share.Range{First: r.Offset, Last: min(last, f.run.Last)}
		f.alike(r, alike)
		r.Offset = alike.Last + 1
	}
}

// alike feeds records that are like r, and in the state f.run.
func (f *feeding) alike(r share.Record, offsets share.Range) {
	if f.kind == InFlight {
		for o := offsets.First; o <= offsets.Last && f.run.State == share.Acquired; o++ {
			if !f.watched.Has(watched{offset: o}) { // else it was delivered again since
				f.addInFlight(watched{offset: o, key: r.Key, charged: f.inherited})
			}
		}
		f.refreshKey(r.Key, f.now)
		return
	}
	if f.run.State != share.Available {
		return
	}
	if r.Unwanted && f.run.DeliveryCount == 0 {
		f.hole(offsets.First, offsets.Last)
		return
	}
	delayed := f.run.Until != 0
	if f.kind != Returned && !delayed && f.run.DeliveryCount == 0 && r.DeliverAt > f.now && !f.run.Promoted() {
		f.delayed, delayed = append(f.delayed, r), true
	}
	if offsets = f.unlisted(r, offsets); offsets.First <= offsets.Last && (!delayed || f.keepsOrder(r.Key)) {
		f.add(f.levelFor(r), r.Key, offsets, f.now)
	}
}

// unlisted returns the part of the offsets that this Feed has to add to their lane. The others are there
// already, or a later Feed adds them in their order. They are all like r.
func (f *feeding) unlisted(r share.Record, offsets share.Range) share.Range {
	high, none := r.Priority == priority.High && f.rules.Priorities, share.Range{Last: -1}
	switch {
	case f.kind == Prescanned && !high:
		return none
	case f.kind == Unread && high && f.prescannedFrom <= r.Offset && r.Offset < f.prescanned:
		return none
	case f.kind != Returned:
	case f.keepsOrder(r.Key): // unwatch has put it back, or it never left
		return none
	case high:
		offsets.Last = min(offsets.Last, f.prescanned-1)
		f.lowestHigh = min(f.lowestHigh, r.Offset)
	default:
		offsets.Last = min(offsets.Last, f.next-1)
	}
	return offsets
}

// done makes the decisions of a Feed.
func (f *feeding) done() share.Change {
	c := f.leader.Skip(f.missing)
	if f.lowestHigh < f.leader.HighFrom() {
		c, _ = c.Then(f.leader.SetHighFrom(f.lowestHigh))
	}
	if n := len(f.delayed); n > 0 {
		c, _ = c.Then(f.leader.Skip(f.pass(f.delayed[n-1].Offset)))
		c, _ = c.Then(f.leader.Delay(f.delayed))
	}
	for f.reachedUnwanted() {
		c, _ = c.Then(f.leader.Skip(f.pass(f.unwanted.first().Last + 1)))
	}
	return c
}

// HasUnwanted says whether some offsets that were fed are yet to be passed.
func (x *Index) HasUnwanted() bool { return !x.unwanted.empty() }

// reachedUnwanted says whether the window has reached the first unwanted offset.
func (x *Index) reachedUnwanted() bool {
	return !x.unwanted.empty() && x.unwanted.first().First <= x.leader.End()
}

// pass takes the unwanted offsets below one out of the index. The caller discards them before the
// window grows beyond them, where they would count as waiting. Later ones stay, so that they get
// another chance if the group's filter changes.
func (x *Index) pass(below share.Offset) (passed []share.Range) {
	for !x.unwanted.empty() && x.unwanted.first().First < below {
		r := x.unwanted.first()
		r.Last = min(r.Last, below-1)
		passed = append(passed, r)
		x.unwanted.dropBelow(r.Last + 1)
	}
	return passed
}

// Pass discards the unwanted offsets below one, which is at most Fed.
func (x *Index) Pass(below share.Offset) share.Change { return x.leader.Skip(x.pass(below)) }

// PassFirst discards the first n ranges of unwanted offsets, as far as the window has room for
// them.
func (x *Index) PassFirst(n int) share.Change {
	var passed []share.Range
	for n = min(n, (x.bounds.Runs-x.leader.Runs())/2); len(passed) < n && !x.unwanted.empty(); {
		passed = append(passed, x.pass(x.unwanted.first().Last+1)...)
	}
	return x.leader.Skip(passed)
}

// HighFrom returns an offset below which no record with high priority waits.
func (x *Index) HighFrom() share.Offset {
	x.advance()
	from := x.prescanned
	high := x.levelOf(priority.High)
	for _, l := range high.lanes {
		from = min(from, l.first().First)
	}
	if !x.returned.empty() {
		from = min(from, x.returned.first().First)
	}
	return from
}
