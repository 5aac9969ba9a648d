package console

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestOneUserLeavesASlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newSlots(maxReading)
		taken := func(user string) (n int) {
			ctx, cancel := context.WithTimeout(t.Context(), pageTime+time.Second)
			defer cancel()
			for ; ; n++ {
				if _, err := p.take(ctx, user); err != nil {
					return n
				}
			}
		}
		if a, b := taken("User:a"), taken("User:b"); a != maxReading-1 || b != 1 {
			t.Errorf("the users have %d and %d slots", a, b)
		}
	})
}
