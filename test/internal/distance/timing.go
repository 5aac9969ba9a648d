package distance

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"balsa/test/bench/measure"
)

// Times are the durations of one operation, sorted.
type Times []time.Duration

// Time repeats an operation at least once. Before each call it pauses for four to eight round
// trips, so that the operation never waits for background work of the one before. The pause is random,
// because a fixed one can meet the end of a Kafka follower's long poll each time.
func Time(ctx context.Context, roundTrip time.Duration, count int, operation func() error) (Times, error) {
	times := make(Times, max(count, 1))
	for i := range times {
		if err := measure.Sleep(ctx, 4*roundTrip+rand.N(4*roundTrip+1)); err != nil {
			return nil, err
		}
		begin := time.Now()
		if err := operation(); err != nil {
			return nil, err
		}
		times[i] = time.Since(begin)
	}
	slices.Sort(times)
	return times, nil
}

// Median returns the middle one of the times.
func (t Times) Median() time.Duration { return measure.Percentile(t, 50) }

// Verify takes the times of a write that needs a far node. It fails if any was quicker than a round
// trip: then the nodes have bypassed the proxies, or the write was not replicated.
func (t Times) Verify(roundTrip time.Duration) error {
	if t[0] < roundTrip {
		return fmt.Errorf("the delay was bypassed: a replicated write took %v, and a round trip takes %v",
			t[0], roundTrip)
	}
	return nil
}
