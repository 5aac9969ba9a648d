package timers

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestOutlast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithTimeout(t.Context(), time.Hour)
		defer stop()
		lasting, cancel := Outlast(ctx, time.Minute)
		defer cancel()
		began := time.Now()
		if <-lasting.Done(); time.Since(began) != time.Hour+time.Minute {
			t.Errorf("ended after %v", time.Since(began))
		}
	})
}
