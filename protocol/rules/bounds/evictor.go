package bounds

import (
	"maps"
	"time"

	"balsa/internal/throttle"
)

// EvictFunc removes about amount of a user's oldest things, as far as that is safe, and takes them
// out of the ledger. It returns how much it has removed.
type EvictFunc func(now time.Time, user string, amount int64) (removed int64)

// Evictor decides when a user near its limit must give up old things, and how many. It never asks
// one user to make room for another. It is not safe for concurrent use.
//
// An eviction looks at all things. So it removes many at once, and its cost for each new thing does
// not grow with the limit.
type Evictor struct {
	Evict EvictFunc

	short map[string]time.Time // by user: when an eviction last removed too little
	line  throttle.LogLine
}

const (
	// spareParts: a user is near its limit if less than one of so many parts of its room is free. An
	// eviction frees two parts.
	spareParts = 16
	// evictionPause is the time after an eviction that removed too little until the next one.
	evictionPause = time.Second
	// evictionLogInterval is long, because evictions are normal for some programs.
	evictionLogInterval = time.Hour
)

// MakeRoom calls Evict if n more would take a user near its limit. It returns false if the user is
// still near its limit, and nothing was removed.
func (e *Evictor) MakeRoom(now time.Time, l *Ledger, user string, n int64) bool {
	amount := l.surplus(user, n)
	if amount == 0 {
		return true
	}
	maps.DeleteFunc(e.short, func(_ string, at time.Time) bool { return now.Sub(at).Abs() >= evictionPause })
	if _, paused := e.short[user]; paused || l.NeverFits(user, n) {
		return false
	}
	removed := e.Evict(now, user, amount)
	if removed < amount {
		if e.short == nil {
			e.short = map[string]time.Time{}
		}
		e.short[user] = now
	}
	if removed == 0 {
		return false
	}
	if _, due := e.line.Due(now, evictionLogInterval); due && l.guard != nil {
		l.guard.config.Logger.Info("the oldest idle ids are forgotten to make room",
			"limit", l.kind.String(), "user", user, "freed", l.kind.Amount(removed))
	}
	return true
}

// surplus returns how much a user should give up before it gets n more.
func (l *Ledger) surplus(user string, n int64) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	room := l.room(user)
	if wanted := l.held[user] + n; wanted > room-room/spareParts {
		return wanted - (room - room/spareParts*2)
	}
	return 0
}
