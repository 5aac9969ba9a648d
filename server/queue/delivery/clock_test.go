package delivery

import (
	"sync/atomic"
	"testing"
	"time"
)

func TestDisputedClockExpiresNoMessage(t *testing.T) {
	for limit, waiting := range map[int64]int{-1: 3, 2: 2} {
		rules := noRules()
		rules.TTL, rules.MaxMessages = time.Minute.Milliseconds(), limit
		f := newRuledFixture(t, rules)
		var disputed atomic.Bool
		f.engine.ClockAgreed = func(time.Time) bool { return !disputed.Load() }
		f.produce("a", "b", "c")
		f.wantWaiting(waiting)
		disputed.Store(true)
		f.advance(time.Hour)
		f.wantWaiting(waiting)
		f.failOver()
		f.wantWaiting(waiting)
		disputed.Store(false)
		f.wantWaiting(0)
	}
}
