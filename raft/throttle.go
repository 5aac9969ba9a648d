package raft

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"balsa/internal/timers"
)

// rateLimiter limits the bytes per second that a node sends to learners, for all groups together.
// Moving replicas then leaves disk and network to clients. Voters are never throttled, because
// commits wait for them.
type rateLimiter struct {
	rate atomic.Int64 // bytes per second; 0 means no limit

	mu   sync.Mutex
	free time.Time // when the next bytes may be sent
}

// ThrottleLearners limits how many bytes per second this node sends to learners. 0 and
// math.MaxInt64 mean no limit. It stands for Kafka's leader.replication.throttled.rate, which in
// Kafka applies to replicas that a topic config lists.
func (h *Host) ThrottleLearners(bytesPerSecond int64) {
	if bytesPerSecond == math.MaxInt64 {
		bytesPerSecond = 0
	}
	h.throttle.rate.Store(max(bytesPerSecond, 0))
}

// reserve accounts for n bytes and returns how long to wait before sending them.
func (t *rateLimiter) reserve(now time.Time, n int64) time.Duration {
	rate := t.rate.Load()
	if rate == 0 || n == 0 {
		return 0
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.free.Before(now) {
		t.free = now
	}
	wait := t.free.Sub(now)
	t.free = t.free.Add(time.Duration(float64(n) / float64(rate) * float64(time.Second)))
	return wait
}

// isThrottled reports whether the rate limit applies to node.
func (t *groupTransport) isThrottled(node NodeID) bool {
	return t.host.throttle.rate.Load() != 0 && t.isLearner(node)
}

// throttleTo waits until node may be sent n more bytes. It returns isThrottled.
func (t *groupTransport) throttleTo(ctx context.Context, node NodeID, n int64) bool {
	if !t.isThrottled(node) {
		return false
	}
	if wait := t.host.throttle.reserve(time.Now(), n); wait > 0 {
		timers.Sleep(ctx, min(wait, throttleMost))
	}
	return true
}

// throttleMost bounds one wait. So a replica is not delayed for long after its promotion, and an
// entry that is larger than the rate still gets through.
const throttleMost = time.Second
