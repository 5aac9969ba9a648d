package backup

import (
	"slices"
	"sync"

	"balsa/server/archive/lease"
)

// ledger has the names of the latest objects that a node has written. Each round lists them. When a
// round has listed ledgerLength names, the ledger begins anew with that round. So the oldest round
// in a list links it to the list before, and an audit need read only these links.
type ledger struct {
	mu      sync.Mutex // guards the fields below
	objects []written
	changed bool    // since publish
	rounds  []int64 // see Writer.Written
	behind  int64
	busy    int64 // the time of the last entries or snapshots that a restore needs
}

// written is an object in the ledger.
type written struct {
	name
	// open says that a restore needs the object, and that no round has listed it yet.
	open bool
}

const ledgerLength = 48

func (l *ledger) add(n name, open bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.objects, l.changed = append(l.objects, written{n, open}), true
	if open && n.kind != kindMetadata {
		l.busy = max(l.busy, n.time)
	}
}

// publishStop puts a clean stop into the node's lease.
func (l *ledger) publishStop(to Lease) {
	l.mu.Lock()
	defer l.mu.Unlock()
	to.Publish(false, func(p *lease.Progress) { p.Stop(l.busy) })
}

// writtenRounds is the most rounds that Writer.Written returns.
const writtenRounds = 4

// Written returns the latest rounds for which this process has stored an object, the oldest first.
// behind is the last one that names a group whose backup is behind, or 0.
func (w *Writer) Written() (rounds []int64, behind int64) {
	w.ledger.mu.Lock()
	defer w.ledger.mu.Unlock()
	return slices.Clone(w.ledger.rounds), w.ledger.behind
}

func (l *ledger) noteRound(at int64, behind bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if behind {
		l.behind = at
	}
	if !slices.Contains(l.rounds, at) { // a large round has several objects
		l.rounds = append(l.rounds[max(len(l.rounds)+1-writtenRounds, 0):], at)
	}
}

// list returns the objects before the round at a time, and whether one of them is open.
func (l *ledger) list(at int64) (before []name, open bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, o := range l.objects {
		if o.time < at {
			before, open = append(before, o.name), open || o.open
		}
	}
	return before, open
}

// noteListed notes that the store has a round with a list. The caller adds that round next.
func (l *ledger) noteListed(list []name) {
	listed := make(map[name]bool, len(list))
	for _, n := range list {
		listed[n] = true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, o := range l.objects {
		l.objects[i].open = o.open && !listed[o.name]
	}
	if len(list) >= ledgerLength {
		l.objects = slices.DeleteFunc(l.objects, func(o written) bool { return listed[o.name] })
	}
}

// isListed reports whether rounds have listed all needed objects up to a time.
func (l *ledger) isListed(upTo int64) bool {
	_, open := l.list(upTo + 1)
	return !open
}

// last returns the latest time of an object; 0 if there is none.
func (l *ledger) last() (at int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, o := range l.objects {
		at = max(at, o.time)
	}
	return at
}

// publish puts the names into the node's lease, if they have changed.
func (l *ledger) publish(to Lease) {
	last := l.last()
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.changed {
		return
	}
	bases := make([]string, len(l.objects))
	for i, o := range l.objects {
		bases[i] = o.base()
	}
	l.changed = false
	to.Publish(true, func(p *lease.Progress) { p.Objects, p.Last = bases, last })
}

// link returns the oldest round in a list.
func link(list []name) (oldest name, ok bool) {
	for _, n := range list {
		if n.isRound() && (!ok || n.time < oldest.time) {
			oldest, ok = n, true
		}
	}
	return oldest, ok
}
