package share

import "slices"

// acquire fetches through the broker's index. Without an order by key, the model says exactly which
// records the fetch gets. With one, the index chooses, and the model checks the choice.
func (w *world) acquire() {
	if len(w.model.recs) > 250 && w.model.counts().Available == 0 {
		return
	}
	args := AcquireArgs{
		Member: w.members[w.IntN(len(w.members))], Now: w.now, Policy: w.policy, MaxRecords: 1 + w.IntN(12),
		BatchSize: w.IntN(8), RecordLimit: w.one(2), KeyRecords: w.IntN(5), Others: w.one(8),
	}
	if w.one(5) {
		args.LockMs = int64(1 + w.IntN(500))
	}
	plog, records := w.read(), w.records()
	got, changes := w.chooser.Fetch(args, plog)
	var all Change
	for _, c := range changes {
		all, _ = all.Then(c)
	}
	candidates := w.followIndex(changes, records)
	if args.Policy.Ordered {
		w.checkOldest(args, records, got)
	} else {
		candidates = w.ready(records)
	}
	before := w.model.clone()
	want := w.model.acquire(args, plog, candidates, w.chooser.Fed())
	w.checkAcquired(args, before, records, got, want)
	if len(changes) == 1 && !args.Policy.Ordered {
		w.checkCuts(args, plog, got)
	}
	for _, d := range want {
		w.receipts = append(w.receipts, receipt{args.Member, d.offset, d.count, w.model.at(d.offset).last})
	}
	w.replicate(all)
}

// followIndex checks the gaps and delays that the index has found, and applies them to the model. It
// returns the offsets that were locked, in the order of the decisions.
func (w *world) followIndex(changes []Change, plog map[Offset]Record) (locked []Offset) {
	for _, c := range changes {
		for _, run := range c.Runs {
			for o := run.First; o <= run.Last; o++ {
				r, there := plog[o]
				switch at := w.model.state(o); {
				case run.State == Acquired:
					locked = append(locked, o)
				case run.State == Archived && !there && at.state == Available:
					w.model.reach(o).become(Archived)
					w.gaps++
				case run.State == Available && at.ready() && at.count == 0 && run.Until == r.DeliverAt && run.Until > w.now:
					w.model.reach(o).until = run.Until
				default:
					w.failf("offset %d, which is %+v in state %+v, becomes %+v", o, r, at, run)
				}
			}
		}
	}
	return locked
}

// ready returns the records that are neither acquired, decided nor known to be delayed.
func (w *world) ready(plog map[Offset]Record) (offsets []Offset) {
	for o := w.model.start; o < w.logEnd; o++ {
		if _, there := plog[o]; there && w.model.state(o).ready() {
			offsets = append(offsets, o)
		}
	}
	return offsets
}

// checkOldest checks that an ordered group does not pass over the oldest record that may go.
func (w *world) checkOldest(args AcquireArgs, plog map[Offset]Record, got []Acquisition) {
	if w.model.counts().Acquired >= int64(args.Policy.MaxLocks) {
		return
	}
	waits := map[uint64]bool{} // by key
	for o := w.model.start; o < w.model.end(); o++ {
		waits[w.keys[o]] = waits[w.keys[o]] || w.model.at(o).state == Acquired
	}
	for o := w.model.start; o < w.logEnd; o++ {
		_, there := plog[o]
		at, key := w.model.state(o), w.keys[o]
		switch {
		case !there || !at.ready():
		case args.Others && args.Policy.isolation(at.count) > 0:
			return
		case key != 0 && waits[key]:
			w.blocked++
		case len(got) == 0 || got[0].First > o:
			w.failf("offset %d of key %d may go, but the fetch has got %v", o, key, got)
		default:
			return
		}
		waits[key] = waits[key] || at.undecided()
	}
}

// checkAcquired compares acquired records with the model. Then it checks the guarantees of the
// package without the model's rules for acquiring.
func (w *world) checkAcquired(args AcquireArgs, before *model, plog map[Offset]Record, got []Acquisition, want []delivered) {
	var records []delivered
	ofKey := map[uint64]int{}
	for _, acquisition := range got {
		for o := acquisition.First; o <= acquisition.Last; o++ {
			records = append(records, delivered{o, acquisition.DeliveryCount, acquisition.FirstSecond})
			state := before.state(o)
			if r, there := plog[o]; !there || o < before.start || r.DeliverAt > w.latest {
				w.failf("offset %d delivered, which is gone or not due: %+v", o, r)
			}
			if state.state != Available || state.until != 0 {
				w.failf("offset %d delivered, which was %+v", o, state)
			}
			if acquisition.DeliveryCount != state.count+1 {
				w.failf("offset %d delivered with count %d after %d", o, acquisition.DeliveryCount, state.count)
			}
			if state.count > 0 {
				w.redeliveries++
			}
			if key := w.keys[o]; key != 0 && args.Policy.Ordered {
				w.checkOrder(before, plog, records, o)
				ofKey[key]++
				w.together += min(ofKey[key]-1, 1)
				if ofKey[key] > max(args.KeyRecords, 1) {
					w.failf("%d of key %d at a time, the last at %d", ofKey[key], key, o)
				}
			}
		}
	}
	slices.SortFunc(want, func(a, b delivered) int { return int(a.offset - b.offset) })
	if !slices.Equal(records, want) {
		w.failf("acquired %v, want %v with %+v", records, want, args)
	}
	if args.RecordLimit && len(records) > args.MaxRecords {
		w.failf("%d records instead of %d", len(records), args.MaxRecords)
	}
	w.deliveries += len(records)
	if len(records) > 0 && args.Policy.isolation(records[0].count-1) > 0 {
		w.isolated++
	}
}

// checkOrder checks that no member holds a record with the key of the last acquired one, and that the
// earlier records of the key are done or acquired before it.
func (w *world) checkOrder(before *model, plog map[Offset]Record, acquired []delivered, last Offset) {
	for o := before.start; o < w.logEnd; o++ {
		r := before.state(o)
		if _, there := plog[o]; !there || w.keys[o] != w.keys[last] || !r.undecided() {
			continue
		}
		if r.state == Acquired {
			w.failf("offset %d of key %d delivered when %s has offset %d", last, w.keys[o], r.member, o)
		}
		if o < last && !slices.ContainsFunc(acquired, func(d delivered) bool { return d.offset == o }) {
			w.failf("offset %d of key %d delivered before offset %d", last, w.keys[o], o)
		}
	}
}

// checkCuts checks that acquisitions end at the right offsets.
func (w *world) checkCuts(args AcquireArgs, plog []Batch, got []Acquisition) {
	for i := 1; i < len(got); i++ {
		last, next := got[i-1], got[i]
		if last.Last+1 != next.First || last.DeliveryCount != next.DeliveryCount || last.FirstSecond != next.FirstSecond {
			continue
		}
		begins := slices.ContainsFunc(plog, func(b Batch) bool { return b.First == next.First })
		if args.BatchSize == 0 || args.RecordLimit || !begins || int(last.Last-last.First)+1 < args.BatchSize {
			w.failf("cut between %+v and %+v with %+v", last, next, args)
		}
	}
}
