package httpserver

import (
	"sync"
	"time"
)

// ledger bounds the memory that waits for clients. Beyond the limit it closes the connections with
// the oldest claims. Refusing new claims instead would let a slow client keep the memory. Safe for
// concurrent use.
type ledger struct {
	limit   int64 // in bytes; 0: none
	patient bool  // claims that are younger than unhurried stay, even beyond the limit

	mu     sync.Mutex // guards the fields below, and bytes and since of the claims
	bytes  int64
	claims map[*claim]struct{}
}

// claim is the memory of one request or answer.
type claim struct {
	of    *conn
	bytes int64
	since time.Time
}

// add adds n bytes to a claim. It may close connections, also that of the claim.
func (l *ledger) add(c *claim, n int64) {
	if l.limit == 0 {
		return
	}
	var closing []*conn
	now := time.Now()
	l.mu.Lock()
	if l.claims == nil {
		l.claims = map[*claim]struct{}{}
	}
	if c.bytes == 0 {
		l.claims[c], c.since = struct{}{}, now
	}
	c.bytes, l.bytes = c.bytes+n, l.bytes+n
	for l.bytes > l.limit {
		loser := l.loser(now)
		if loser == nil {
			break
		}
		l.remove(loser)
		closing = append(closing, loser.of)
	}
	l.mu.Unlock()
	for _, conn := range closing {
		_ = conn.Close()
	}
}

// loser returns the claim that has to end; nil if all may stay. The caller holds l.mu.
func (l *ledger) loser(now time.Time) *claim {
	var oldest *claim
	for c := range l.claims {
		if oldest == nil || c.since.Before(oldest.since) {
			oldest = c
		}
	}
	if l.patient && now.Sub(oldest.since) < unhurried {
		return nil
	}
	return oldest
}

// release ends a claim. It can be used again.
func (l *ledger) release(c *claim) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.remove(c)
}

// move ends a claim, and gives its bytes and its age to an empty one.
func (l *ledger) move(from, to *claim) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if from.bytes == 0 {
		return
	}
	to.bytes, to.since, from.bytes = from.bytes, from.since, 0
	delete(l.claims, from)
	l.claims[to] = struct{}{}
}

func (l *ledger) remove(c *claim) {
	l.bytes -= c.bytes
	c.bytes = 0
	delete(l.claims, c)
}
