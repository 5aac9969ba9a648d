package share

import "iter"

// Finished iterates over the offsets from one up to another, which is exclusive, that the group is
// done with: those below Start, and the Decided ones. Ranges ascend, and may be adjacent.
func (p *Partition) Finished(from, to Offset) iter.Seq[Range] {
	return func(yield func(Range) bool) {
		if end := min(p.start, to); from < end && !yield(Range{from, end - 1}) {
			return
		}
		for r := range p.runsBetween(from, to, 1<<Acknowledged|1<<Archived) {
			if !yield(Range{max(r.First, from), min(r.Last, to-1)}) {
				return
			}
		}
	}
}

// Restatement is the progress of Leader.Restate. Only To is set at the beginning.
type Restatement struct {
	To Offset // the offsets below it are restated

	next Offset
	key  uint64 // of the next Charges
	done bool
}

// Done reports whether the whole state was restated.
func (r *Restatement) Done() bool { return r.done }

// Restate returns the next part of the state as a Change that changes nothing. The host proposes it like
// a decision, and may make others between two calls. A replica that has missed earlier Changes has the
// right state again once it has applied all parts, and the decisions since the first. It may
// keep Charges that were removed meanwhile: they count until they lapse, and go when it leads.
func (l *Leader) Restate(r *Restatement) Change {
	c := Change{Start: min(l.p.start, r.To), HighFrom: l.p.highFrom}
	for run := range l.p.runsBetween(r.next, r.To, allStates) {
		if len(c.Runs) == MaxChangeRuns {
			return c
		}
		run = run.withRange(max(run.First, r.next), min(run.Last, r.To-1))
		c.Runs, r.next = append(c.Runs, run), run.Last+1
	}
	r.next = r.To
	for charge := range l.p.charges.from(r.key) {
		if charge.Key != r.key && len(c.Charges) >= MaxChangeRuns {
			r.key = charge.Key
			return c
		}
		c.Charges, r.key = append(c.Charges, charge), charge.Key
	}
	r.done = true
	return c
}
