package share

// A host without an index of its own lets the Leader choose records, in the order of the log: it
// calls NextFetch, reads there, and calls Acquire. Policy.MaxWindow limits how many records can wait
// that way. The broker has an index (package lanes), and selects records itself with Take. This
// file, keys.go, acquire_keys.go and enter.go stay for the programs that use them.

// NextFetch returns the offset from which the host should read records for Acquire. It is the first
// offset that can be delivered as of the last Tick, else End. ok is false if reading is useless:
// all locks are taken, the window is full, or NeedsKeys asks for other records first.
//
// Deprecated: It serves Acquire. With Take, use NextAvailable.
func (l *Leader) NextFetch(policy Policy) (from Offset, ok bool) {
	if _, _, needed := l.NeedsKeys(policy); needed || l.p.counts.Acquired >= int64(policy.MaxLocks) {
		return 0, false
	}
	if l.index.keys != nil {
		from, ok = l.index.keys.free.Min()
	} else {
		from = l.NextAvailable(l.p.start, false)
		ok = from < l.p.end
	}
	if ok {
		return from, true
	}
	if l.full(policy) {
		return 0, false
	}
	return l.p.end, true
}

// full reports whether the window has as many runs as Policy.MaxRuns allows.
func (l *Leader) full(policy Policy) bool { return policy.MaxRuns > 0 && l.p.runs >= policy.MaxRuns }

// followOrdering starts or stops tracking keys when the group's share.ordering has changed.
func (l *Leader) followOrdering(policy Policy) {
	switch {
	case !policy.Ordered:
		l.index.keys = nil
	case l.index.keys == nil:
		l.index.keys = newKeys(l.p.start)
	}
}

// NeedsKeys returns a range of offsets, to exclusive. The host has to read its records and pass
// them to LearnKeys before any record can be acquired. This happens in an ordered group after a
// failover, or when the group has just become ordered.
//
// Deprecated: It serves Acquire. With Take, the host keeps the order of keys.
func (l *Leader) NeedsKeys(policy Policy) (from, to Offset, ok bool) {
	l.followOrdering(policy)
	if l.index.keys == nil {
		return 0, 0, false
	}
	return l.index.keys.missing(l.p)
}

// LearnKeys takes the records from offset from up to to, exclusive, in ascending order. from must
// not be above the start of the range that NeedsKeys returned; to may be below its end. Missing
// records were compacted away and are discarded.
//
// Deprecated: It serves Acquire. With Take, the host keeps the order of keys.
func (l *Leader) LearnKeys(from, to Offset, records []Record) Change {
	d := decision{Leader: l}
	k := l.index.keys
	if k == nil {
		return d.done()
	}
	needed, end, ok := k.missing(l.p)
	if !ok || from > needed {
		return d.done()
	}
	next, to := needed, min(to, end)
	for _, r := range records {
		if r.Offset < next || r.Offset >= to {
			continue
		}
		d.learnHole(next, r.Offset-1)
		if at, _ := l.p.At(r.Offset); at.undecided() {
			d.learn(at, r)
		}
		next = r.Offset + 1
	}
	d.learnHole(next, to-1)
	k.known = max(k.known, to)
	return d.done()
}

func (d *decision) learn(at Run, r Record) {
	d.index.keys.track(r)
	d.index.keys.placed(d.p, at.withRange(r.Offset, r.Offset))
}

// learnHole discards offsets whose records are gone from the log. A missing record that a member
// has acquired stays tracked, without a key, until it is decided, or becomes available and is found
// missing again.
func (d *decision) learnHole(first, last Offset) {
	d.discardAvailable(first, last)
	for _, r := range d.pieces(first, last) {
		for o := r.First; o <= r.Last && r.State == Acquired; o++ {
			d.learn(r, Record{Offset: o})
		}
	}
}
