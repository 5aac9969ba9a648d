package throttle

import (
	"fmt"
	"testing"
	"time"
)

func at(second int) time.Time { return time.Unix(1e9+int64(second), 0) }

func TestLine(t *testing.T) {
	var first, lasting LogLine
	var due, lasts []string
	for second := range 25 {
		if skipped, ok := first.Due(at(second), 10*time.Second); ok {
			due = append(due, fmt.Sprint(second, "+", skipped))
		}
		if lasting.Lasts(at(second), 10*time.Second) {
			lasts = append(lasts, fmt.Sprint(second))
		}
	}
	if got := fmt.Sprint(due, lasts); got != "[0+0 10+9 20+9] [10 20]" {
		t.Errorf("lines at %s", got)
	}
}

func TestLines(t *testing.T) {
	var l LogLines[int]
	want := func(problem, second int, want bool) {
		t.Helper()
		if _, due := l.Due(problem, at(second), time.Minute); due != want || len(l.lines) > MaxProblems {
			t.Errorf("problem %d after %d s: due is %v, %d are remembered", problem, second, due, len(l.lines))
		}
	}
	for problem := range MaxProblems {
		want(problem, 0, true)
	}
	want(0, 59, false)
	want(MaxProblems, 59, false)
	l.Forget(0)
	want(0, 59, true)
	want(MaxProblems, 60, true)
	want(0, 60, false)
}
