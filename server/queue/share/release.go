package share

import (
	"cmp"
	"slices"
)

// NextDeadline returns the time of the next end of a lock or delay; 0: there is none.
func (l *Leader) NextDeadline() int64 {
	next, _ := l.index.deadlines.Min()
	return next.at
}

// Tick ends the locks and delays whose time has come. Records whose lock ended become Available
// again, or are given up at the delivery limit. One call handles up to MaxChangeRuns runs: the host
// calls until the Change is Empty.
func (l *Leader) Tick(now int64, policy Policy) Change {
	var due []Run
	l.index.deadlines.Ascend(func(d deadline) bool {
		if d.at > now {
			return false
		}
		c, _ := l.p.chunkOf(d.first)
		l.p.scratch.old = c.appendRuns(l.p.scratch.old[:0])
		for _, r := range l.p.scratch.old {
			if r.Until != 0 && r.Until <= now && len(due) < MaxChangeRuns {
				due = append(due, r)
			}
		}
		return len(due) < MaxChangeRuns
	})
	return l.releaseAll(due, policy)
}

// ReleaseMember releases the records of a member whose session has ended. The deliveries count, and
// at the delivery limit the records are given up, as in Kafka since KAFKA-19972. Otherwise a record
// that makes its worker lose the connection would come back for ever. One call handles up to
// MaxChangeRuns runs: the host calls until the Change is Empty.
func (l *Leader) ReleaseMember(member string, policy Policy) Change {
	var held []Run
	for r := range l.HeldBy(member) {
		if held = append(held, r); len(held) == MaxChangeRuns {
			break
		}
	}
	return l.releaseAll(held, policy)
}

// releaseAll ends the locks and delays of runs.
func (l *Leader) releaseAll(runs []Run, policy Policy) Change {
	d := decision{Leader: l}
	// In ascending order neighbours merge into one run of the Change.
	slices.SortFunc(runs, func(a, b Run) int { return cmp.Compare(a.First, b.First) })
	for _, r := range runs {
		if r.State == Available {
			r.Until = 0
			d.set(r)
		} else {
			d.setReleased(r.released(policy, 0), policy)
		}
	}
	return d.done()
}

// released returns the state of an acquired run after its lock ended or the member released it:
// Available, from the time until on, or given up if the delivery limit is reached.
func (r Run) released(policy Policy, until int64) Run {
	if r.exhausted(policy) {
		return r.givenUp(policy, DeliveryLimit)
	}
	r.State, r.Until, r.marks = Available, until, r.marks&^spent
	return r.normalized()
}

// Reschedule changes the ends of locks and delays. until returns the new end for a run that has one.
// The host proposes the Changes in order.
func (l *Leader) Reschedule(until func(Run) int64) []Change {
	var moved []Run
	for r := range l.p.runsIn(l.p.start, hasDelayed|1<<Acquired) {
		if end := max(until(r), 1); end != r.Until {
			r.Until = end
			moved = append(moved, r)
		}
	}
	return l.setAll(moved)
}

// setAll sets the states of ascending runs, in as many Changes as that takes.
func (l *Leader) setAll(all []Run) []Change {
	var changes []Change
	for runs := range slices.Chunk(all, MaxChangeRuns) {
		d := decision{Leader: l}
		for _, r := range runs {
			d.set(r)
		}
		changes = append(changes, d.done())
	}
	return changes
}
