package network

import (
	"math"
	"sync"
	"time"

	"balsa/internal/timers"
	"balsa/server/kafka/quota"
)

// mute stops reading from a connection for a while (KIP-219). Its client was told to wait by
// throttle_time_ms, and this enforces it. The zero value is not muted. It is safe for concurrent
// use.
type mute struct {
	mu    sync.Mutex
	until time.Time
}

// extend mutes the connection for d from now, unless it is muted for longer already.
func (m *mute) extend(d time.Duration) {
	if d <= 0 {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if until := time.Now().Add(d); until.After(m.until) {
		m.until = until
	}
}

// left returns how much longer the connection is muted; 0 or less means not at all.
func (m *mute) left() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.until.IsZero() {
		return 0
	}
	return time.Until(m.until)
}

// unmuted waits until the connection is no longer muted. Meanwhile the client's requests stay in
// the kernel's buffers, and when those are full the client blocks.
func (c *conn) unmuted() error {
	for {
		left := c.mute.left()
		if left <= 0 {
			return nil
		}
		if !timers.Sleep(c.waiting, left) {
			return c.waiting.Err()
		}
	}
}

// longestHoldUp bounds how long a refused connection stays open, because it takes up a slot.
const longestHoldUp = time.Second

// holdUp keeps the connection open for a while and then closes it unserved. It counts towards the
// limits meanwhile, which slows down a client that connects again and again.
func (c *conn) holdUp(wait time.Duration) {
	c.mute.extend(min(wait, longestHoldUp))
	if err := c.unmuted(); err != nil {
		c.listener.logger.Debug("closed a refused connection early", "peer", c.peer, "err", err)
	}
	c.cut()
}

// pace counts an accepted connection. If more than perSecond are accepted, it waits before the next
// one, and clients wait in the kernel's queue (KIP-612). It returns false if the listener closes.
func (l *Listener) pace(perSecond float64) bool {
	if math.IsInf(perSecond, 1) {
		return true
	}
	wait := l.accepted.Use(quota.Key{Kind: quota.Connections}, perSecond, 1)
	return wait <= 0 || timers.Sleep(l.ctx, wait)
}
