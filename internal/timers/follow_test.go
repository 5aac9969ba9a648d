package timers

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestLeader(t *testing.T) {
	for name, c := range map[string]struct {
		timeout, deadline time.Duration
		moves, want       int // calls
	}{
		"found at once":    {time.Second, time.Hour, 0, 1},
		"found later":      {time.Second, time.Hour, 3, 4},
		"no timeout":       {0, time.Hour, 9, 1},
		"timeout ends":     {2 * RetryPause, time.Hour, 9, 3},
		"the context ends": {time.Second, RetryPause + RetryPause/2, 9, 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.deadline)
			defer cancel()
			calls := 0
			FollowLeader(ctx, c.timeout, func() bool { calls++; return calls <= c.moves })
			if calls != c.want {
				t.Errorf("%s: %d calls, want %d", name, calls, c.want)
			}
		})
	}
}
