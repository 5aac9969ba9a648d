package operator

import (
	"slices"
	"testing"
	"time"

	"balsa/protocol/rules/queueing"
)

func TestRisingBacklogsComeFirst(t *testing.T) {
	var all []Backlog
	for size, trend := range []Trend{Growing, Stalled, "", Shrinking} {
		all = append(all, Backlog{History: History{Trend: trend, Backlog: int64(size)}})
	}
	slices.SortFunc(all, compareBacklogs)
	for i, want := range []Trend{Stalled, Growing, Shrinking, ""} {
		if all[i].Trend != want {
			t.Errorf("row %d is %q, want %q", i, all[i].Trend, want)
		}
	}
}

func TestRateSum(t *testing.T) {
	var f Flow
	for _, rates := range [][]float64{{1, 1, 1, 1}, {-1, 2, 2, 2}, {4, 4, -1, -1}} { // old, new, and leaderless
		var samples []queueing.Sample
		for i, rate := range rates {
			samples = append(samples, queueing.Sample{Time: time.Unix(int64(10*i), 0), In: rate})
		}
		f.In.add(rates[3], samples, func(s queueing.Sample) float64 { return s.In })
	}
	var got []float64
	for _, s := range f.Traffic() {
		got = append(got, s.In)
	}
	if want := []float64{-1, 7, -1, -1}; !slices.Equal(got, want) || f.In.PerSecond != 3 || !f.In.Partial {
		t.Errorf("the samples are %v, want %v; the sum is %+v", got, want, f.In)
	}
}
