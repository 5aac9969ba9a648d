package timers

import (
	"math"
	"testing"
	"time"
)

func TestWaitMillis(t *testing.T) {
	for wait, want := range map[time.Duration]int32{-time.Second: 0, 0: 0, 1: 1, time.Millisecond: 1, time.Millisecond + 1: 2, math.MaxInt64: math.MaxInt32} {
		if got := WaitMillis(wait); got != want {
			t.Errorf("%v is %d ms, want %d", wait, got, want)
		}
	}
}
