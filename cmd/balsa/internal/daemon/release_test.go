package daemon

import "testing"

func TestMemoryIsReleasedOnlyAtRestAfterGrowth(t *testing.T) {
	var w growthWatch
	var now heap
	for _, step := range []struct {
		what            string
		live, allocated uint64 // in MiB
		want            bool
	}{
		{"the start", 20, 30, false},
		{"rest", 20, 1, false},
		{"steady load", 25, 500, false},
		{"rest after steady load", 25, 1, false},
		{"growth", 90, 200, false},
		{"rest after growth", 90, 1, true},
	} {
		now = heap{step.live << 20, now.allocated + step.allocated<<20}
		if got := w.due(now); got != step.want {
			t.Errorf("%s: got %v", step.what, got)
		}
	}
}
