package share

// EnterArgs are the arguments of Leader.Enter.
//
// Deprecated: Use Leader.Skip and Leader.Delay.
type EnterArgs struct {
	Now    int64
	Policy Policy
	// Limit is how many records may enter. Enter stops after the last of them.
	Limit int
	// Batches are as those of AcquireArgs, read from End on.
	Batches []Batch
}

// Enter takes new records into the window without delivering them. They become Available, and
// offsets without a record are discarded. So the group passes records that the host has left out of
// Batches, although nobody fetches. Enter also stops where Policy limits the window.
//
// Deprecated: Use Leader.Skip and Leader.Delay.
func (l *Leader) Enter(args EnterArgs) Change {
	e := entering{decision: decision{Leader: l}, args: args}
	if len(args.Batches) == 0 || args.Batches[0].First > l.p.end {
		return Change{} // read for an earlier Leader
	}
	for _, b := range args.Batches {
		if !e.enter(b) {
			break
		}
	}
	return e.done()
}

// entering is the state of one Enter.
type entering struct {
	decision
	args    EnterArgs
	entered int
}

// enter returns false when no more records may enter.
func (e *entering) enter(b Batch) (more bool) {
	records := b.Records
	if records == nil && !b.Skip {
		records = keyless(b)
	}
	for _, r := range records {
		if r.Offset < e.p.end {
			continue
		}
		e.discardUpTo(r.Offset - 1)
		if e.entered >= e.args.Limit || e.full(e.args.Policy) || e.p.counts.waiting() >= int64(e.args.Policy.MaxWindow) {
			return false
		}
		run := Run{First: r.Offset, Last: r.Offset}
		if r.DeliverAt > e.args.Now {
			run.Until = r.DeliverAt
		}
		e.set(run)
		e.entered++
	}
	e.discardUpTo(b.Last)
	return true
}

// discardUpTo discards the offsets from End on.
func (e *entering) discardUpTo(last Offset) {
	if first := e.p.end; first <= last {
		e.set(Run{First: first, Last: last, State: Archived})
	}
}
