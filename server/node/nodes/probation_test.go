package nodes

import (
	"testing"
	"time"
)

func TestProbationGrowsWithEachFailure(t *testing.T) {
	now := time.Unix(1000, 0)
	r := history{}.next(now, true, true, true)
	for i, step := range []struct {
		worked  time.Duration
		blamed  bool
		seconds int
	}{
		{time.Minute, true, 3},
		{time.Minute, false, 3},
		{time.Minute, true, 9},
		{time.Minute, true, 27},
		{time.Minute, true, 81},
		{time.Minute, true, 243},
		{time.Minute, true, 243},
		{3 * forgiveAfter, true, 27},
		{time.Hour, true, 3},
	} {
		failed := now.Add(step.worked)
		now = failed.Add(5 * time.Second)
		r = r.next(failed, false, false, step.blamed).next(now, false, false, step.blamed)
		if r.stable(now) || !r.downSince.Equal(failed) {
			t.Fatalf("during failure %d: %+v", i, r)
		}
		r = r.next(now, true, true, true)
		if end := now.Add(time.Duration(step.seconds) * time.Second); r.stable(end.Add(-1)) || !r.stable(end) {
			t.Errorf("after failure %d it waits %v, want %d s", i, r.probationEnd().Sub(now), step.seconds)
		}
	}
}
