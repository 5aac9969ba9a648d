package bounds

import "time"

// Tally is a ledger of a state that changes in too many ways to follow each. It adds the estimates
// of accepted requests, and counts the state again now and then. It is not safe for concurrent use.
type Tally struct {
	guard   *Guard
	kind    Kind
	count   func(add func(user string, n int64))
	evictor *Evictor // may be nil

	ledger    *Ledger // nil: the state must be counted
	countedAt time.Time
	unwritten map[string]int64 // by user: accepted, and not in the state yet
	estimated map[string]int64 // by user: came into the state since countedAt
}

const (
	// recountAfter is how long a count serves while requests fit, and recountAtLimit while they do
	// not. A count takes up to some tens of milliseconds.
	recountAfter   = 10 * time.Second
	recountAtLimit = time.Second
)

// Tally returns a Tally. count calls add for everything in the state.
func (g *Guard) Tally(k Kind, count func(add func(user string, n int64))) *Tally {
	return &Tally{guard: g, kind: k, count: count, unwritten: map[string]int64{}}
}

// EvictBy lets Take make room before it refuses. The Tally itself takes the removed amount out of
// its ledger, and count must omit the removed things from then on.
func (t *Tally) EvictBy(evict EvictFunc) {
	t.evictor = &Evictor{Evict: func(now time.Time, user string, amount int64) int64 {
		removed := evict(now, user, amount)
		t.ledger.Add(user, -removed)
		return removed
	}}
}

// Take accepts n more for a user, or returns a *Refusal. Call written when the state has the
// change, or will never have it.
func (t *Tally) Take(now time.Time, user string, n int64) (written func(), err error) {
	if n <= 0 {
		return func() {}, nil
	}
	if t.needsCount(now, user, n) {
		t.ledger, t.countedAt, t.estimated = t.guard.Ledger(t.kind), now, map[string]int64{}
		t.count(t.ledger.Add)
		for other, amount := range t.unwritten {
			t.ledger.Add(other, amount)
		}
	}
	if t.evictor != nil && !t.ledger.Fits(user, n) {
		t.evictor.MakeRoom(now, t.ledger, user, n)
	}
	if err := t.ledger.Take(user, n); err != nil {
		return nil, err
	}
	t.unwritten[user] += n
	return func() {
		t.estimated[user] += n
		if t.unwritten[user] -= n; t.unwritten[user] == 0 {
			delete(t.unwritten, user)
		}
	}, nil
}

// needsCount says whether the ledger is too old. A user's own estimates alone never refuse it.
func (t *Tally) needsCount(now time.Time, user string, n int64) bool {
	age := now.Sub(t.countedAt).Abs()
	if t.ledger == nil || age >= recountAfter {
		return true
	}
	return !t.ledger.Fits(user, n) && (age >= recountAtLimit || t.ledger.Fits(user, n-t.estimated[user]))
}

// Outdate makes the next Take count the state.
func (t *Tally) Outdate() { t.ledger = nil }
