package share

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

// Skip archives the Available offsets in ascending ranges: they have no record, or one that the
// group does not want.
func (l *Leader) Skip(ranges []Range) Change {
	d := decision{Leader: l}
	for _, r := range ranges {
		d.skip(r.First, r.Last)
	}
	return d.done()
}
