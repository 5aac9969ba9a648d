package queue

import (
	"math/rand/v2"
	"sync"
	"time"
)

const (
	// The broker of this process is asked without the network, so a busy member asks it first. But
	// another leader is first in one of remoteEvery calls, and whenever remoteAfter has passed.
	remoteEvery = 4
	remoteAfter = 5 * time.Millisecond
	// maxRotations bounds rotations. Beyond it they begin anew.
	maxRotations = 20_000
)

// rotations decides which leader a member asks first. It outlives the members, because a Pool makes a
// new one for each call of a slow worker. The zero value is ready. Safe for concurrent use.
type rotations struct {
	mu  sync.Mutex
	all map[rotationKey]*rotation // guarded by mu
}

type rotationKey struct{ queue, group string }

type rotation struct {
	cursor  int
	rotated time.Time
	skipped int // calls since then
}

// first returns the position of the first of n leaders. near is that of this process, or -1.
func (r *rotations) first(key rotationKey, n, near int, now time.Time) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	at := r.all[key]
	if at == nil {
		if r.all == nil || len(r.all) >= maxRotations {
			r.all = map[rotationKey]*rotation{}
		}
		at = &rotation{cursor: rand.IntN(1 << 20)} // many processes receive only once
		r.all[key] = at
	}
	if at.skipped++; near >= 0 && at.skipped < remoteEvery && now.Sub(at.rotated) < remoteAfter {
		return near
	}
	at.cursor, at.rotated, at.skipped = at.cursor+1, now, 0
	return at.cursor % n
}
