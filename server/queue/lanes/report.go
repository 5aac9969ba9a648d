package lanes

import (
	"cmp"
	"slices"

	"balsa/protocol/rules/keylimit"
	"balsa/protocol/rules/priority"
	"balsa/server/queue/share"
)

// Report says why records wait. The index knows only the hashes of keys, so Keys lacks the names: for
// each of them, examples has the offset of a record with that key.
func (x *Index) Report(maxKeys int, now int64) (r keylimit.Report, examples []share.Offset) {
	x.Prune(now)
	x.Open(now)
	r.Full = x.Full()
	if x.rules.Priorities {
		r.High, r.Low = x.levelOf(priority.High).waiting, x.levelOf(priority.Low).waiting
	}
	if !x.rules.holdsKeys() {
		return r, nil
	}
	r.Held = map[keylimit.Reason]int64{}
	largest := heap[heldKey]{less: func(a, b heldKey) bool { return a.compare(b) > 0 }}
	lookups := maxReportLookups
	for i := range x.levels {
		for _, l := range x.levels[i].lanes {
			k, first := x.heldKey(i, l)
			for j := i; first && j < len(x.levels); j++ {
				k.waiting -= x.notWaitingIn(x.levels[j].lanes[l.key], &lookups)
			}
			if first && k.waiting > 0 {
				r.Held[l.held.reason()] += k.waiting
				if largest.push(k); len(largest.items) > maxKeys {
					largest.remove(0)
				}
			}
		}
	}
	slices.SortFunc(largest.items, heldKey.compare)
	for _, k := range largest.items {
		r.Keys, examples = append(r.Keys, x.describe(k, now)), append(examples, k.lane.first().First)
	}
	return r, examples
}

// maxReportLookups bounds the runs that a report looks up, because fetches wait meanwhile.
const maxReportLookups = 20_000

// notWaitingIn counts the records in a held lane that were cancelled, or are delayed in a lane that keeps
// order. When the lookups are used up, it knows only of the first record. l may be nil.
func (x *Index) notWaitingIn(l *lane, lookups *int) (n int64) {
	if l == nil {
		return 0
	}
	counts := x.leader.Counts()
	delays := counts.Delayed > 0 && x.keepsOrder(l.key)
	if !delays && counts.Decided == 0 {
		return 0
	}
	for r := range l.all() {
		for ; r.First <= r.Last && r.First < x.leader.End() && *lookups > 0; *lookups-- {
			at := x.leader.At(r.First)
			last := min(at.Last, r.Last)
			if at.State.Decided() || delays && at.State == share.Available && at.Until != 0 {
				n += length(share.Range{First: r.First, Last: last})
			}
			r.First = last + 1
		}
		if *lookups--; *lookups <= 0 {
			break
		}
	}
	if delays && l.held == byOrder && x.inFlight[l.key] == 0 {
		return max(n, 1)
	}
	return n
}

// heldKey is a key whose lanes are held.
type heldKey struct {
	lane    *lane // its most urgent one
	waiting int64 // in all of them
}

// compare puts the key with more records first.
func (k heldKey) compare(other heldKey) int {
	return cmp.Or(cmp.Compare(other.waiting, k.waiting), cmp.Compare(k.lane.first().First, other.lane.first().First))
}

// heldKey adds up the lanes of a key. first is false unless l is the most urgent of them, and held.
func (x *Index) heldKey(level int, l *lane) (k heldKey, first bool) {
	if l.held == notHeld {
		return k, false
	}
	k.lane = l
	for i := range x.levels {
		if other := x.levels[i].lanes[l.key]; other != nil && i < level {
			return k, false
		} else if other != nil {
			k.waiting += other.n
		}
	}
	return k, true
}

func (h hold) reason() keylimit.Reason {
	return [...]keylimit.Reason{byOrder: keylimit.ByOrder, byInFlight: keylimit.ByInFlight, byRate: keylimit.ByRate}[h]
}

func (x *Index) describe(k heldKey, now int64) keylimit.HeldKey {
	l := k.lane
	d := keylimit.HeldKey{Reason: l.held.reason(), Waiting: k.waiting, InFlight: int(x.inFlight[l.key])}
	switch limit := x.limits.of(l.key); l.held {
	case byInFlight:
		d.MaxInFlight = limit.InFlight
	case byRate:
		d.Rate = limit.Rate.String()
		_, _, d.Until = x.room(l.key, now)
	default:
		if d.InFlight == 0 {
			d.Until = x.leader.At(l.first().First).Until
		}
	}
	return d
}
