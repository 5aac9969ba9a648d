package share

// sequence has the records of one key that an Acquire has taken.
type sequence struct {
	last Offset
	n    int
}

// chooseKeys chooses the keys of the first available records, until their records fill the request.
func (a *acquiring) chooseKeys() {
	keys := a.index.keys
	if keys == nil || a.args.KeyRecords <= 1 {
		return
	}
	a.chosen, a.sequences = map[uint64]struct{}{}, map[uint64]sequence{}
	var waiting []Record // no member has them
	found := map[uint64]int{}
	for _, b := range a.args.Batches {
		for _, r := range b.Records {
			at, tracked := a.p.At(r.Offset)
			if tracked && at.ready() || r.Offset >= a.p.end && r.DeliverAt <= a.args.Now {
				waiting = append(waiting, r)
				found[r.Key]++
			}
		}
	}
	left := a.args.MaxRecords
	for _, r := range waiting {
		switch {
		case left <= 0:
			return
		case r.Key == 0:
			left--
		case a.isChosen(r.Key):
		case keys.free.Has(r.Offset) || r.Offset >= a.p.end && !keys.busy(r.Key):
			a.chosen[r.Key] = struct{}{}
			left -= min(found[r.Key], a.args.KeyRecords)
		}
	}
}

// isChosen reports whether records of a key may be acquired.
func (a *acquiring) isChosen(key uint64) bool {
	_, chosen := a.chosen[key]
	return chosen || key == 0 || a.chosen == nil
}

// continues reports whether a record may be acquired together with the one before it of its key.
func (a *acquiring) continues(r Record) bool {
	taken := a.sequences[r.Key]
	if taken.n == 0 || taken.n >= a.args.KeyRecords {
		return false
	}
	before, ok := a.index.keys.before(r)
	return ok && before == taken.last
}

// acquireRecord acquires a record if it fits the limits.
func (a *acquiring) acquireRecord(b Batch, r Record, at Run) {
	before := a.count
	a.acquireRun(b, at)
	if a.count > before && r.Key != 0 && a.sequences != nil {
		a.sequences[r.Key] = sequence{last: r.Offset, n: a.sequences[r.Key].n + 1}
	}
}
