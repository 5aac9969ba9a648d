package share

import "cmp"

// MaxChangeRuns bounds the runs in a Change of Leader.Tick, Leader.ReleaseMember and
// Leader.ExpireBelow, whose size no request limits. The next call continues with the rest.
const MaxChangeRuns = 10_000

// Change is one decision of the leader. It is replicated as one log entry, and every replica
// applies it in the same way.
type Change struct {
	// Reset empties the window: it begins and ends at Start.
	Reset bool
	// Start, without Reset, removes all offsets below it from the window. A Start below the
	// window's start has no effect.
	Start Offset
	// Runs set the state of their offsets, and replace any earlier state. Runs at or above End
	// extend the window, and the offsets in between become Available. Offsets below Start are
	// skipped: they were decided or removed in the meantime.
	Runs []Run
	// Charges replace those with the same key and time.
	Charges []Charge
	// HighFrom is the offset of Leader.SetHighFrom; 0: it stays.
	HighFrom Offset
}

// Empty reports whether the Change has no effect and need not be replicated.
func (c Change) Empty() bool {
	return !c.Reset && c.Start == 0 && len(c.Runs) == 0 && len(c.Charges) == 0 && c.HighFrom == 0
}

// Then combines c and next into one Change. It reports false if one of them is a Reset, because
// those cannot be combined. The result may reuse the memory of c.
func (c Change) Then(next Change) (Change, bool) {
	if c.Reset || next.Reset {
		return Change{}, false
	}
	both := Change{Start: max(c.Start, next.Start), Runs: c.Runs, Charges: append(c.Charges, next.Charges...), HighFrom: cmp.Or(next.HighFrom, c.HighFrom)}
	if len(next.Runs) > 0 {
		both.add(next.Runs[0])
		both.Runs = append(both.Runs, next.Runs[1:]...)
	}
	return both, true
}

// add appends a run. It extends the last run instead if that one ends before r and has the same
// state.
func (c *Change) add(r Run) {
	if n := len(c.Runs); n > 0 {
		if last := &c.Runs[n-1]; last.Last+1 == r.First && last.sameState(r) {
			last.Last = r.Last
			return
		}
	}
	c.Runs = append(c.Runs, r)
}
