package httpserver

import (
	"sync"
	"time"
)

// ledger bounds the memory that waits for clients. Beyond the limit it closes the connections with
// the oldest reservations. Refusing new reservations instead would let a slow client keep the
// memory. Addresses that hold little are spared, or a flood from one address would end the slow
// requests of all others. Safe for concurrent use.
type ledger struct {
	limit       int64 // in bytes; 0: none
	sparesYoung bool  // reservations that are younger than unhurried stay, even beyond the limit

	mu           sync.Mutex // guards the fields below, and bytes and since of the reservations
	bytes        int64
	byHost       map[string]int64 // bytes, by the address of the client
	reservations map[*reservation]struct{}
}

// reservation is the memory of one request or answer.
type reservation struct {
	of    *conn
	bytes int64
	since time.Time
}

// add adds n bytes to a reservation. It may close connections, also that of the reservation.
func (l *ledger) add(c *reservation, n int64) {
	if l.limit == 0 {
		return
	}
	var closing []*conn
	now := time.Now()
	l.mu.Lock()
	if l.reservations == nil {
		l.reservations, l.byHost = map[*reservation]struct{}{}, map[string]int64{}
	}
	if c.bytes == 0 {
		l.reservations[c], c.since = struct{}{}, now
	}
	c.bytes, l.bytes = c.bytes+n, l.bytes+n
	l.byHost[c.of.host] += n
	for l.bytes > l.limit {
		victim := l.victim(now)
		if victim == nil {
			break
		}
		l.remove(victim)
		closing = append(closing, victim.of)
	}
	l.mu.Unlock()
	for _, conn := range closing {
		_ = conn.Close()
	}
}

// victim returns the reservation that has to end; nil if all may stay. The caller holds l.mu.
func (l *ledger) victim(now time.Time) *reservation {
	spared := l.spared()
	var oldest *reservation
	for c := range l.reservations {
		if l.byHost[c.of.host] <= spared {
			continue
		}
		if oldest == nil || c.since.Before(oldest.since) {
			oldest = c
		}
	}
	if l.sparesYoung && now.Sub(oldest.since) < unhurried {
		return nil
	}
	return oldest
}

// spared returns how many bytes an address may hold without losing a reservation. That is its
// reserve, unless the addresses within their reserves exceed the limit together. The caller holds
// l.mu.
func (l *ledger) spared() int64 {
	reserve, reserved := l.limit/reserveRatio, int64(0)
	for _, held := range l.byHost {
		if held <= reserve {
			reserved += held
		}
	}
	if reserved > l.limit {
		return 0
	}
	return reserve
}

// release ends a reservation. It can be used again.
func (l *ledger) release(c *reservation) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.remove(c)
}

// move ends a reservation, and gives its bytes and its age to an empty one of the same connection.
func (l *ledger) move(from, to *reservation) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if from.bytes == 0 {
		return
	}
	to.bytes, to.since, from.bytes = from.bytes, from.since, 0
	delete(l.reservations, from)
	l.reservations[to] = struct{}{}
}

// remove counts a reservation no more. The caller holds l.mu.
func (l *ledger) remove(c *reservation) {
	if c.bytes == 0 {
		return
	}
	l.bytes -= c.bytes
	if l.byHost[c.of.host] -= c.bytes; l.byHost[c.of.host] == 0 {
		delete(l.byHost, c.of.host)
	}
	c.bytes = 0
	delete(l.reservations, c)
}
