package share

import (
	"iter"
	"slices"
)

// At returns the run of any offset. Below Start that is an Archived one, and from End on an
// Available one without an end.
func (l *Leader) At(o Offset) Run {
	switch {
	case o < l.p.start:
		return Run{Last: l.p.start - 1, State: Archived}
	case o >= l.p.end:
		return Run{First: l.p.end, Last: maxOffset}
	}
	r, _ := l.p.At(o)
	return r
}

// NextAvailable returns the first Available offset from an offset on, which may lie beyond the
// window. It passes records that are delayed, unless delayed is set.
func (l *Leader) NextAvailable(from Offset, delayed bool) Offset {
	states := uint8(hasReady)
	if delayed {
		states |= hasDelayed
	}
	if n := l.p.counts; from < l.p.end && (n.Available > 0 || delayed && n.Delayed > 0) {
		for r := range l.p.runsIn(from, states) {
			return max(r.First, from)
		}
	}
	return max(from, l.p.end)
}

// InFlight iterates over the Acquired runs. The Leader must not change meanwhile.
func (l *Leader) InFlight() iter.Seq[Run] { return l.p.runsIn(l.p.start, 1<<Acquired) }

// Runs returns the number of runs in the window.
func (l *Leader) Runs() int { return l.p.runs }

// Skip discards the Available offsets in ranges: they have no record, or one that the group does
// not want. Offsets between End and a range enter the window as Available.
func (l *Leader) Skip(ranges []Range) Change {
	d := decision{Leader: l}
	for _, r := range ranges {
		d.skip(r.First, r.Last)
	}
	return d.done()
}

// skip discards the Available offsets in a range.
func (d *decision) skip(first, last Offset) {
	d.discardAvailable(first, last)
	if first = max(first, d.p.end); first <= last {
		d.set(Run{First: first, Last: last, State: Archived})
	}
}

// Delay makes records wait until their DeliverAt. They are in ascending order, Available, and were
// never delivered. Offsets between End and a record enter the window as Available.
func (l *Leader) Delay(records []Record) Change {
	runs := 0 // counted first, because a slice that grows allocates four times as much
	for i, r := range records {
		if i == 0 || r.DeliverAt != records[i-1].DeliverAt || r.Offset != records[i-1].Offset+1 {
			runs++
		}
	}
	c := Change{Runs: slices.Grow([]Run(nil), runs)}
	for _, r := range records {
		c.add(Run{First: r.Offset, Last: r.Offset, Until: r.DeliverAt})
	}
	l.p.Apply(c)
	return c
}

// HighFrom returns the offset that SetHighFrom has set, or Start if that is larger.
func (l *Leader) HighFrom() Offset { return max(l.p.highFrom, l.p.start) }

// StoredHighFrom returns the offset that SetHighFrom has set, even below Start; 0: none.
func (l *Leader) StoredHighFrom() Offset { return l.p.highFrom }

// SetHighFrom notes that no record with high priority waits below an offset. A later leader looks
// for such records from there on first.
func (l *Leader) SetHighFrom(o Offset) Change {
	c := Change{HighFrom: max(o, 1)}
	l.p.Apply(c)
	return c
}

// Taking acquires records that the host selects, in any order, for one member. The Leader must make
// no other decision until Done.
type Taking struct{ acquiring }

// Take begins a Taking. It ignores these fields of args: KeyRecords, Batches, and Policy.Ordered.
//
// As since Kafka 4.2, records that failed often are isolated, so that a record that kills its
// worker takes no other records with it. Once a record has been delivered half of
// Policy.DeliveryLimit times, each delivery takes a smaller part of its batch, and the last one
// takes the record alone.
func (l *Leader) Take(args AcquireArgs) *Taking { return &Taking{l.beginAcquiring(args)} }

// Lock acquires records of a batch that can be delivered now, from first on and at most up to last,
// and returns the offset after them. It discards offsets that have no record. Offsets between End
// and first enter the window as Available.
func (t *Taking) Lock(b Batch, first, last Offset) (next Offset) {
	at := t.At(first)
	if !at.ready() || t.stopped {
		return first
	}
	last, found := b.stretch(first, min(last, at.Last))
	if !found {
		t.skip(first, last)
		return last + 1
	}
	before := t.count
	t.acquireRun(b, at.withRange(first, last))
	return first + Offset(t.count-before)
}

// stretch returns how far the offsets from first on all have a record, or all have none.
func (b *Batch) stretch(first, most Offset) (last Offset, found bool) {
	most = min(most, b.Last)
	if b.Skip || b.Records == nil {
		return most, !b.Skip
	}
	rest := b.Records[searchRecords(b.Records, first):]
	if len(rest) == 0 {
		return most, false
	}
	if rest[0].Offset > first {
		return min(most, rest[0].Offset-1), false
	}
	n := 1
	for n < len(rest) && rest[n].Offset <= most && rest[n].Offset == first+Offset(n) {
		n++
	}
	return first + Offset(n) - 1, true
}

// Skip is Leader.Skip within the decision.
func (t *Taking) Skip(r Range) { t.skip(r.First, r.Last) }

// Charge counts n deliveries of a key against a rate with a period.
func (t *Taking) Charge(key uint64, n int, periodMs int64) { t.charge(key, n, periodMs, t.args.Now) }

// Taken returns the number of acquired records.
func (t *Taking) Taken() int { return int(t.count) }

// Stopped reports whether a limit is reached, or the next record must be delivered without others.
func (t *Taking) Stopped() bool { return t.stopped }

// Isolating reports whether the acquired records failed often. Then only records of the same batch
// may join them.
func (t *Taking) Isolating() bool { return t.isolating }

// Done returns the acquired records in ascending order, and the decision.
func (t *Taking) Done() ([]Acquisition, Change) {
	slices.SortFunc(t.acquired, func(a, b Acquisition) int { return int(a.First - b.First) })
	return t.acquired, t.done()
}
