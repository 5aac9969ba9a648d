package share

// Chooser chooses records for a Leader as the broker does, with the index of package lanes. That
// package imports this one, so only the external test package can implement it (lanes_test.go).
type Chooser interface {
	// Follow tells the index of a decision that was made without it.
	Follow(c Change, now int64)
	// Fetch reads a log that has no gaps, and acquires records. It returns them and its decisions.
	Fetch(args AcquireArgs, plog []Batch) ([]Acquisition, []Change)
	// Fed returns the offset below which the index knows all records.
	Fed() Offset
}

// NewChooser is set by lanes_test.go.
var NewChooser func(l *Leader, ordered bool) Chooser

// takeBatch locks the records of a batch with Take, until one cannot be delivered.
func takeBatch(l *Leader, args AcquireArgs, b Batch) ([]Acquisition, Change) {
	t := l.Take(args)
	t.Lock(b, b.First, b.Last)
	return t.Done()
}

// withoutGaps returns the batches of a log that ends before an offset, and a Skip for each gap.
func withoutGaps(batches []Batch, end Offset) (plog []Batch) {
	next := Offset(0)
	for _, b := range batches {
		if next < b.First {
			plog = append(plog, Batch{First: next, Last: b.First - 1, Skip: true})
		}
		plog, next = append(plog, b), b.Last+1
	}
	if next < end {
		plog = append(plog, Batch{First: next, Last: end - 1, Skip: true})
	}
	return plog
}

// setStart resets a leader's window as the host does: it makes a new Leader from the reset Partition.
func setStart(l *Leader, to Offset) Change {
	p := l.Partition()
	p.SetStart(to)
	*l = *NewLeader(p)
	return Change{Reset: true, Start: to}
}
