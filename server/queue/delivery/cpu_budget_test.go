package delivery

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"balsa/internal/throttle"
)

// costlyFilter wants values with the word b. Its cost for a long value is more than any budget.
var costlyFilter = `{"v": [` + strings.Join(slices.Repeat([]string{`{"pattern": "#.b.#"}`}, 120), ",") + `]}`

var (
	longUnwanted = strings.Repeat("a.", 3500)
	longWanted   = longUnwanted + "b"
)

// holdCPU keeps the background from comparing records until resume is called.
func (f *fixture) holdCPU() (resume func()) { return f.hold(&f.engine.Turns.usual) }

func (f *fixture) hold(lane *throttle.CPU) (resume func()) {
	held := make(chan struct{})
	go func() { _ = lane.Run(f.t.Context(), 0, func() bool { <-held; return false }) }()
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
		resume := f.holdCPU()
		w := f.wait("m")
		f.produce(longWanted)
		f.want("handed over", f.handed(w))
		f.produce(longUnwanted, "b")
		f.wantProgress("estimated", 3, "")
		f.want("fetched", f.acquire("m", 9))
		f.engine.PassUnwanted()
		f.engine.Expire(ExpireArgs{Excess: 2})
		if end := f.partition().leader.End(); end != 0 {
			t.Errorf("without a time slice the group has read up to %d", end)
		}
		w = f.wait("m")
		resume()
		if woken(w) != 1 {
			t.Error("the background has woken no fetch")
		}
		f.want("after the time slices", f.acquire("m", 9), "0/1", "2/1")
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

// A long list of prefixes is an ordinary filter, although it costs more than small records add to
// the budget.
func TestListOfPrefixesNeedsNoTimeSlice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.config.Filter = `{"v": [` + strings.Join(slices.Repeat([]string{`{"prefix": "90001"}`}, 100), ",") + `]}`
		f.acquire("m", 1)
		defer f.holdCPU()()
		f.produce(append(slices.Repeat([]string{"10115"}, 3000), "90001", "90001")...)
		f.wantProgress("counted", 2, "0-2999")
		f.want("fetched", f.acquire("m", 9), "3000/1", "3001/1")
	})
}

func TestEstimateIsNeverZero(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.config.Filter = costlyFilter
		f.acquire("m", 1)
		defer f.holdCPU()()
		f.produce("a", longWanted)
		f.wantProgress("estimated", 1, "0-0")
	})
}

func TestOnlyVeryCostlyRecordsWaitForEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.config.Filter = costlyFilter
		resume := f.hold(&f.engine.Turns.long)
		f.produce(append(slices.Repeat([]string{strings.Repeat("a.", 500)}, 20), longUnwanted)...)
		f.engine.PassUnwanted()
		synctest.Wait()
		before := f.partition().leader.Start()
		resume()
		if after := f.partition().leader.Start(); before != 20 || after != 21 {
			t.Errorf("the group starts at %d before the long time slice, and at %d after it", before, after)
		}
	})
}
