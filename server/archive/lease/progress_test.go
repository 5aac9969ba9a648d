package lease

import (
	"slices"
	"testing"
	"time"
)

func TestConfirmKeepsTheLongestGaps(t *testing.T) {
	var p Progress
	for _, point := range []int64{3000, 6000, 15_000, 900_000, 100_000} { // the clock was ahead once
		p.Confirm(point, time.UnixMilli(point))
	}
	want := []Span{{3000, 6000, true}, {15_000, 15_000, true}, {100_000, 100_000, true}}
	if !slices.Equal(p.Confirmed, want) {
		t.Errorf("%v, want %v", p.Confirmed, want)
	}
	for range 2 * maxSpans {
		p.Confirm(p.Point()+2*SpanGap.Milliseconds(), time.Now())
	}
	if len(p.Confirmed) != maxSpans || p.Confirmed[0] != (Span{3000, 15_000, false}) {
		t.Errorf("%d spans: %v", len(p.Confirmed), p.Confirmed)
	}
}

// After the loss of a young topic's segment, the nodes can confirm only the rounds before that topic.
func TestAnEarlierPointTakesNothingBack(t *testing.T) {
	want := []Span{{3000, 12_000, true}, {30_000, 36_000, true}}
	p := Progress{Confirmed: slices.Clone(want)}
	if p.Confirm(6000, time.UnixMilli(40_000)); !slices.Equal(p.Confirmed, want) {
		t.Errorf("%v, want %v", p.Confirmed, want)
	}
}

func TestForgetKeepsTheBeginningOfAGap(t *testing.T) {
	p := Progress{Confirmed: []Span{{1, 2, true}, {10, 20, true}, {100, 200, true}}}
	if p.Forget(50); !slices.Equal(p.Confirmed, []Span{{10, 20, true}, {100, 200, true}}) {
		t.Errorf("kept %v", p.Confirmed)
	}
}

func TestAStopEndsAtTheNextStart(t *testing.T) {
	var p Progress
	for n := range int64(maxStops + 1) {
		p.Stop(100 * n)
		p.resume(time.UnixMilli(100*n + 10))
		p.resume(time.UnixMilli(100*n + 50)) // after a crash
	}
	p.Stop(5000)
	for at, want := range map[int64]bool{105: false, 199: false, 200: true, 209: true, 210: false, 9000: true} {
		if p.WasStopped(at) != want {
			t.Errorf("stopped at %d: want %t", at, want)
		}
	}
}
