package operator

import (
	"testing"
	"time"

	"balsa/protocol/queue"
	"balsa/protocol/rules/queueing"
)

func TestDeadLetterQueueDoesNotStall(t *testing.T) {
	var samples []queueing.Sample
	now := time.Unix(0, 0)
	for range 100 {
		now = now.Add(10 * time.Second)
		samples = append(samples, queueing.Sample{Time: now, Seconds: 10, Backlog: 5})
	}
	for _, dead := range []bool{false, true} {
		s := queue.Stats{HoldsDeadLetters: dead}
		s.Waiting = 5
		if h := queueHistory(&s, samples, now); (h.Trend == Stalled) == dead {
			t.Errorf("dead letters: %t, trend: %v", dead, h.Trend)
		}
	}
}
