package doctor

import (
	"testing"
	"time"
)

func TestClockAhead(t *testing.T) {
	sent := time.Unix(100, 0)
	for now, want := range map[int64]time.Duration{97: -3 * time.Second, 100: 0, 105: 0, 110: 0, 112: 2 * time.Second} {
		if got := clockAhead(time.Unix(now, 0), sent, sent.Add(10*time.Second)); got != want {
			t.Errorf("%d: %v, want %v", now, got, want)
		}
	}
}
