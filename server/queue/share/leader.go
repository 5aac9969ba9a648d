package share

// Leader decides for one share partition. Its own copy of the Partition includes every Change that
// it has returned, so it is ahead of the replicated one. See the package comment.
type Leader struct {
	p       *Partition
	index   *index
	overdue *overdue // a pointer keeps Leader comparable
}

// overdue lists the acquired records that have expired; see ExpireBelow.
type overdue struct {
	ranges []Range // ascending
}

// NewLeader starts from a Clone of the replicated Partition. It takes time proportional to the
// number of runs.
func NewLeader(p *Partition) *Leader {
	l := &Leader{p: p.Clone(), overdue: &overdue{}}
	l.index = newIndex(l.p)
	l.p.index = l.index
	return l
}

// Start returns the start of the Leader's window.
func (l *Leader) Start() Offset { return l.p.Start() }

// End returns the end of the Leader's window.
func (l *Leader) End() Offset { return l.p.End() }

// Partition returns a copy of the Leader's window in constant time. It equals the replicated
// Partition once all Changes are committed.
func (l *Leader) Partition() *Partition { return l.p.Clone() }

// Delivered reports whether an acquisition is still the latest delivery of its records: no member,
// not even the same one, has acquired any of them since.
func (l *Leader) Delivered(a Acquisition) bool {
	next := a.First
	for r := range l.p.Runs(a.First) {
		if next > a.Last || r.State != Acquired || r.DeliveryCount != a.DeliveryCount {
			break
		}
		next = r.Last + 1
	}
	return next > a.Last
}

// Counts returns the counts of the Leader's window.
func (l *Leader) Counts() Counts { return l.p.Counts() }

// AdvanceStart follows the log start offset. The order of this Change and any other, except a
// Reset, does not matter. So the Change need not be replicated if the replicas learn the log start
// from another entry: they call Partition.AdvanceStart when they apply that entry, and again after
// a Reset.
func (l *Leader) AdvanceStart(to Offset) Change {
	if to <= l.p.start {
		return Change{}
	}
	c := Change{Start: to}
	l.p.Apply(c)
	return c
}

// decision builds a Change and applies it to the Leader's Partition at the same time.
type decision struct {
	*Leader
	change Change
	found  []Run // reused by pieces
}

// set sets the state of a run's offsets.
func (d *decision) set(r Run) {
	d.p.place(r)
	d.change.add(r)
}

func (d *decision) done() Change {
	d.p.passDecided()
	return d.change
}

// pieces returns the runs between two offsets, cut to that range. The result is valid until the
// next call.
func (d *decision) pieces(first, last Offset) []Run {
	d.found = d.found[:0]
	first, last = max(first, d.p.start), min(last, d.p.end-1)
	if first > last {
		return nil
	}
	for r := range d.p.Runs(first) {
		if r.First > last {
			break
		}
		d.found = append(d.found, r.withRange(max(r.First, first), min(r.Last, last)))
	}
	return d.found
}

// discardAvailable discards the Available offsets in a range.
func (d *decision) discardAvailable(first, last Offset) {
	for _, r := range d.pieces(first, last) {
		if r.State == Available {
			d.set(Run{First: r.First, Last: r.Last, State: Archived})
		}
	}
}
