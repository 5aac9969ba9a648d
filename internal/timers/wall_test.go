package timers

import (
	"testing"
	"time"
)

func TestWallTimes(t *testing.T) {
	now := time.Now()
	for _, c := range []struct{ ahead, deadline, sleep time.Duration }{
		{-time.Second, -time.Second, 0},
		{time.Second, time.Second, time.Second},
		{time.Hour, time.Minute, lookAgain},
	} {
		wall := now.Round(0).Add(c.ahead)
		at := Deadline(now, wall, time.Minute)
		if at.Sub(now) != c.deadline || at == at.Round(0) { // == sees the monotonic reading
			t.Errorf("an end in %v gives the deadline %v, want one in %v with a monotonic reading", c.ahead, at, c.deadline)
		}
		if got := Toward(now, wall); got != c.sleep {
			t.Errorf("a date in %v gives a sleep of %v, want %v", c.ahead, got, c.sleep)
		}
	}
}
