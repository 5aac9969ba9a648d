package delivery

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
)

// costlyFilter wants values with the word b. Its cost for a long value is more than any effort.
var costlyFilter = `{"v": [` + strings.Join(slices.Repeat([]string{`{"pattern": "#.b.#"}`}, 120), ",") + `]}`

var (
	longUnwanted = strings.Repeat("a.", 3500)
	longWanted   = longUnwanted + "b"
)

// holdTurns keeps the background from comparing records until resume is called.
func (f *fixture) holdTurns() (resume func()) {
	held := make(chan struct{})
	go func() { _ = f.engine.Turns.Run(f.t.Context(), 0, func() bool { <-held; return false }) }()
	synctest.Wait()
	return func() {
		close(held)
		synctest.Wait()
	}
}

// Producers, fetches, counts and the loop of all queues leave costly records to the background.
func TestCostlyFilterRunsInTheBackground(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.config.Filter = costlyFilter
		f.acquire("m", 1)
		resume := f.holdTurns()
		w := f.wait("m")
		f.produce(longWanted)
		f.want("handed over", f.handed(w))
		f.produce(longUnwanted, "b")
		f.wantProgress("estimated", 3, "")
		f.want("fetched", f.acquire("m", 9))
		f.engine.PassUnwanted()
		f.engine.Expire(ExpireArgs{Excess: 2})
		if end := f.partition().leader.End(); end != 0 {
			t.Errorf("without a turn the group has read up to %d", end)
		}
		w = f.wait("m")
		resume()
		if woken(w) != 1 {
			t.Error("the background has woken no fetch")
		}
		f.want("after the first turn", f.acquire("m", 9), "0/1")
		synctest.Wait()
		f.want("after the second turn", f.acquire("m", 9), "2/1")
	})
}

func TestCostlyRecordsPassWithoutWorkers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.config.Filter = costlyFilter
		f.produce("a", longUnwanted, longUnwanted, "a", longWanted, "a")
		f.engine.PassUnwanted()
		synctest.Wait()
		if start := f.partition().leader.Start(); start != 4 {
			t.Errorf("the group starts at %d", start)
		}
	})
}

// A worker that fetches only when it is woken gets each wanted record once, in order.
func TestCostlyFilterLosesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, rng := newFixture(t), rand.New(rand.NewPCG(1, 2))
		f.config.Filter = costlyFilter
		var want, got []string
		for offset := 0; offset < 100; {
			values := make([]string, 1+rng.IntN(6))
			for i := range values {
				if values[i] = []string{"a", "b", longUnwanted, longWanted}[rng.IntN(4)]; strings.HasSuffix(values[i], "b") {
					want = append(want, fmt.Sprint(offset, "/1"))
				}
				offset++
			}
			f.produce(values...)
		}
		w := NewWaitingFetch(make(chan struct{}, 1), 1)
		f.engine.Watch(w, group)
		for again := true; again; {
			some := f.acquire("m", 1+rng.IntN(3))
			got = append(got, some...)
			synctest.Wait()
			again = woken(w) == 1 || len(some) > 0
		}
		f.want("all", got, want...)
	})
}
