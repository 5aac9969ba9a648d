package amqp

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func TestBatcher(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		flushes := map[string]chan []int{"slow": make(chan []int), "other": make(chan []int)}
		b := batcher[string, int]{flush: func(key string, items []int) { flushes[key] <- items }}
		var waited atomic.Bool
		expect := func(key string, wantWaited bool, want ...int) {
			t.Helper()
			synctest.Wait()
			got := <-flushes[key]
			if synctest.Wait(); !slices.Equal(got, want) || waited.Load() != wantWaited {
				t.Fatalf("%s flushes %v, want %v; wait has returned: %v", key, got, want, waited.Load())
			}
		}
		b.add("slow", 1)
		synctest.Wait()
		b.add("slow", 2)
		b.add("slow", 3)
		b.add("other", 4)
		go func() {
			b.wait(t.Context(), "slow")
			waited.Store(true)
		}()
		expect("other", false, 4)
		expect("slow", false, 1)
		b.add("slow", 5)
		expect("slow", true, 2, 3)
		expect("slow", true, 5)
		if len(b.busy) > 0 {
			t.Errorf("idle keys remain: %v", b.busy)
		}
	})
}
