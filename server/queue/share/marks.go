package share

// marks are facts about a record beside its State. The values are on disk: never reuse one.
type marks uint8

const (
	// spent: the last delivery that has ended was released by its member, so its receipt is invalid.
	// An Acquired run keeps the mark, because a Return undoes the present delivery.
	spent marks = 1 << iota
	// promoted: the delay that the record asks for does not apply.
	promoted
	// cancelled: the record gets no further delivery, and no dead letter.
	cancelled

	markBits       = 3
	allMarks marks = 1<<markBits - 1
)

// Promoted reports whether Leader.Promote has ended the records' first delay.
func (r Run) Promoted() bool { return r.marks&promoted != 0 }

// Cancelled reports whether the records were cancelled. A member may still have them.
func (r Run) Cancelled() bool { return r.marks&cancelled != 0 }

// isSpent reports whether a member has released an Available run. Only a release can delay a
// delivered record, so a delay is proof in stored runs without the mark.
func (r Run) isSpent() bool { return r.State == Available && (r.marks&spent != 0 || r.Until != 0) }

// CancelledRun returns the final state of cancelled records.
func CancelledRun(r Range) Run {
	return Run{First: r.First, Last: r.Last, State: Archived, marks: cancelled}
}

// Cancel discards an Available record. An Acquired one stays with its member, and is discarded
// unless the member accepts it.
func (l *Leader) Cancel(o Offset) Change {
	r := l.At(o).withRange(o, o)
	if !r.undecided() {
		return l.Skip([]Range{{o, o}})
	}
	r.marks |= cancelled
	return l.setAll([]Run{r.normalized()})[0]
}

// Promote ends the delay of an Available record.
func (l *Leader) Promote(o Offset) Change {
	r := l.At(o).withRange(o, o)
	if r.State != Available {
		return Change{}
	}
	if r.DeliveryCount == 0 {
		r.marks |= promoted
	}
	r.Until = 0
	return l.setAll([]Run{r})[0]
}
