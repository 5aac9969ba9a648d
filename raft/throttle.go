package raft

import (
	"context"
	"math"
	"time"

	"balsa/internal/timers"
)

// ThrottleLearners limits how many bytes per second this node sends to learners, for all groups
// together. Moving replicas then leaves disk and network to clients. Voters are never throttled,
// because commits wait for them.
//
// 0 and math.MaxInt64 mean no limit. It stands for Kafka's leader.replication.throttled.rate, which
// in Kafka applies to replicas that a topic config lists.
func (h *Host) ThrottleLearners(bytesPerSecond int64) {
	if bytesPerSecond == math.MaxInt64 {
		bytesPerSecond = 0
	}
	h.learners.SetRate(float64(bytesPerSecond))
}

// isThrottled reports whether the rate limit applies to node.
func (t *groupTransport) isThrottled(node NodeID) bool {
	return t.host.learners.Rate() > 0 && t.isLearner(node)
}

// throttleTo waits until node may be sent n more bytes. It returns isThrottled.
func (t *groupTransport) throttleTo(ctx context.Context, node NodeID, n int64) bool {
	if !t.isThrottled(node) {
		return false
	}
	now := time.Now()
	if start, _ := t.host.learners.Take(n, now); n > 0 && start.After(now) {
		timers.Sleep(ctx, min(start.Sub(now), throttleMost))
	}
	return true
}

// throttleMost bounds one wait. So a replica is not delayed for long after its promotion, and an
// entry that is larger than the rate still gets through.
const throttleMost = time.Second
