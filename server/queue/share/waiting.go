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
