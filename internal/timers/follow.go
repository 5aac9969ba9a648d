package timers

import (
	"context"
	"time"
)

// RetryPause is the time between two attempts. A transfer of leadership takes a few milliseconds,
// and an election about a second.
const RetryPause = 20 * time.Millisecond

// ClientRetry is how long a broker expects a client to repeat a refused request. Clients do so
// within about a second (retry.backoff.max.ms) or not at all.
const ClientRetry = 10 * time.Second

// ProducerRetry is how long after its last write a producer may still repeat a request. Clients give
// up after delivery.timeout.ms, which is 2 minutes in Java and 5 in librdkafka.
const ProducerRetry = 10 * time.Minute

// FollowLeader calls ask until it returns false. Each call must look the leader up again, and
// returns true if there is none, it has moved, or it is not ready. FollowLeader gives up when timeout
// has passed or ctx ends. Then the outcome of the last call stands.
//
// ask is called at least once. timeout does not interrupt a call: only a deadline of ctx can.
func FollowLeader(ctx context.Context, timeout time.Duration, ask func() (moved bool)) {
	for begun := time.Now(); ask(); {
		if time.Since(begun) >= timeout || !Sleep(ctx, RetryPause) {
			return
		}
	}
}
