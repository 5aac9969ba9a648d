package share

import (
	"cmp"
	"slices"
)

// givenUp returns the state of a run that will not be delivered again: Archiving if the group has a
// dead-letter topic, else Archived.
func (r Run) givenUp(policy Policy, why Reason) Run {
	r.State = Archived
	if policy.DeadLetters {
		r.State, r.Reason = Archiving, why
	}
	return r.normalized()
}

// GiveUp gives up the Available records in ascending ranges. Offsets between End and a range enter
// the window as Available. The host proposes the Changes in order.
func (l *Leader) GiveUp(ranges []Range, policy Policy, why Reason) []Change {
	var runs []Run
	for _, part := range ranges {
		for next := part.First; next <= part.Last; {
			r := l.At(next)
			if r.State == Available {
				runs = append(runs, r.withRange(next, min(r.Last, part.Last)).givenUp(policy, why))
			}
			next = r.Last + 1
		}
	}
	return l.setAll(runs)
}

// GiveUpExhausted gives up the Available records that have reached the delivery limit. There are such
// records only after the limit was lowered. It takes time proportional to the number of runs. The host
// proposes the Changes in order.
func (l *Leader) GiveUpExhausted(policy Policy) []Change {
	var exhausted []Run
	for r := range l.p.runsIn(l.p.start, hasReady|1<<Available) {
		if r.exhausted(policy) {
			exhausted = append(exhausted, r.givenUp(policy, DeliveryLimit))
		}
	}
	return l.setAll(exhausted)
}

// exhausted reports whether a run has reached the delivery limit.
func (r Run) exhausted(policy Policy) bool {
	return policy.DeliveryLimit > 0 && r.DeliveryCount >= policy.DeliveryLimit
}

// Archiving returns the oldest Archiving records, at most limit of them. The host writes their dead
// letters.
func (l *Leader) Archiving(limit int) []Run {
	var runs []Run
	left := int64(limit)
	l.index.archiving.Ascend(func(first Offset) bool {
		c, _ := l.p.chunkOf(first)
		for _, r := range c.appendRuns(nil) {
			if r.State == Archiving && left > 0 {
				r.Last = min(r.Last, r.First+Offset(left)-1)
				runs, left = append(runs, r), left-r.Len()
			}
		}
		return left > 0
	})
	return runs
}

// DeadLettersWritten discards records after their dead letters were written. Records that are no
// longer Archiving are skipped.
func (l *Leader) DeadLettersWritten(runs []Run) Change {
	d := decision{Leader: l}
	for _, written := range runs {
		for _, r := range d.pieces(written.First, written.Last) {
			if r.State == Archiving {
				r.State = Archived
				d.set(r.normalized())
			}
		}
	}
	return d.done()
}

// ExpireBelow gives up the Available records below an offset because their retention is over. That
// includes records beyond the window. Records in exempt, which is in ascending order, are kept.
// One call handles up to MaxChangeRuns runs: the host calls until the Change is Empty.
//
// Acquired records stay with their members, but are overdue until the next call: this Leader gives
// them up if they are released.
func (l *Leader) ExpireBelow(to Offset, policy Policy, exempt ...Record) Change {
	return l.expireBelow(to, policy, exempt, hasReady|hasDelayed)
}

// ExpireDueBelow is ExpireBelow, and also keeps the records that wait in the window for the end of their
// first delay. A promoted record counts as one of these.
func (l *Leader) ExpireDueBelow(to Offset, policy Policy, exempt []Record) Change {
	return l.expireBelow(to, policy, exempt, hasReady|1<<Available)
}

// expireBelow gives up the Available records in some states, given as in chunk.states.
func (l *Leader) expireBelow(to Offset, policy Policy, exempt []Record, states uint8) Change {
	d := decision{Leader: l}
	var expired []Run
	l.overdue.ranges = nil
	for r := range l.p.runsIn(l.p.start, states|1<<Acquired) {
		if r.First >= to || len(expired) >= MaxChangeRuns {
			break
		}
		if r.Promoted() && states&hasNotDue == 0 {
			continue
		}
		switch r = r.withRange(r.First, min(r.Last, to-1)); r.State {
		case Available:
			expired = appendWithout(expired, r, exempt)
		case Acquired:
			l.addOverdue(r, exempt)
		default:
		}
	}
	for _, r := range expired {
		d.set(r.givenUp(policy, Expired))
	}
	d.expireUnseen(to, policy, exempt, MaxChangeRuns-len(expired))
	return d.done()
}

// addOverdue notes the records of an acquired run as overdue, except exempt ones.
func (l *Leader) addOverdue(r Run, exempt []Record) {
	for _, part := range appendWithout(nil, r, exempt) {
		if n := len(l.overdue.ranges); n > 0 && l.overdue.ranges[n-1].Last+1 == part.First {
			l.overdue.ranges[n-1].Last = part.Last
		} else {
			l.overdue.ranges = append(l.overdue.ranges, Range{part.First, part.Last})
		}
	}
}

// setReleased is set for a run that a member no longer holds. It gives up the overdue records of an
// Available run. Otherwise a record that always fails could be in flight at each ExpireBelow.
func (d *decision) setReleased(r Run, policy Policy) {
	i, _ := slices.BinarySearchFunc(d.overdue.ranges, r.First, func(o Range, first Offset) int { return cmp.Compare(o.Last, first) })
	for _, o := range d.overdue.ranges[i:] {
		if r.State != Available || o.First > r.Last {
			break
		}
		if r.First < o.First {
			d.set(r.withRange(r.First, o.First-1))
		}
		d.set(r.withRange(max(r.First, o.First), min(r.Last, o.Last)).givenUp(policy, Expired))
		r.First = o.Last + 1
	}
	if r.First <= r.Last {
		d.set(r)
	}
}

// expireUnseen does the work of ExpireBelow for records beyond the window, up to limit runs. Exempt
// records enter the window and become available at the end of their delay.
func (d *decision) expireUnseen(to Offset, policy Policy, exempt []Record, limit int) {
	exempt = exempt[searchRecords(exempt, d.p.end):]
	for next := d.p.end; next < to && limit > 0; limit-- {
		if len(exempt) > 0 && exempt[0].Offset == next {
			d.set(Run{First: next, Last: next, Until: exempt[0].DeliverAt})
			exempt = exempt[1:]
			next++
			continue
		}
		last := to - 1
		if len(exempt) > 0 {
			last = min(last, exempt[0].Offset-1)
		}
		d.set(Run{First: next, Last: last}.givenUp(policy, Expired))
		next = last + 1
	}
}

// appendWithout appends the parts of r between exempt records. It stops when runs has MaxChangeRuns
// elements.
func appendWithout(runs []Run, r Run, exempt []Record) []Run {
	for _, s := range exempt[searchRecords(exempt, r.First):] {
		if s.Offset > r.Last {
			break
		}
		if s.Offset > r.First {
			runs = append(runs, r.withRange(r.First, s.Offset-1))
		}
		r.First = s.Offset + 1
		if len(runs) == MaxChangeRuns {
			return runs
		}
	}
	if r.First <= r.Last {
		runs = append(runs, r)
	}
	return runs
}

// searchRecords returns the index of the first record at or after an offset.
func searchRecords(exempt []Record, from Offset) int {
	i, _ := slices.BinarySearchFunc(exempt, from, func(r Record, o Offset) int { return cmp.Compare(r.Offset, o) })
	return i
}
