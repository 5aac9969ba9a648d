package lease

import (
	"slices"
	"testing"
)

func TestConfirmKeepsTheLongestGaps(t *testing.T) {
	var p Progress
	for _, point := range []int64{3000, 6000, 15_000, 900_000, 100_000} { // the clock was ahead once
		p.Confirm(point)
	}
	want := []Span{{3000, 6000, true}, {15_000, 15_000, true}, {100_000, 100_000, true}}
	if !slices.Equal(p.Confirmed, want) {
		t.Errorf("%v, want %v", p.Confirmed, want)
	}
	for range 2 * maxSpans {
		p.Confirm(p.Point() + 2*SpanGap.Milliseconds())
	}
	if len(p.Confirmed) != maxSpans || p.Confirmed[0] != (Span{3000, 15_000, false}) {
		t.Errorf("%d spans: %v", len(p.Confirmed), p.Confirmed)
	}
}
