package resources

import (
	"testing"
	"time"
)

func TestDiskForecast(t *testing.T) {
	var f diskForecast
	now := time.Unix(1000, 0)
	watch := func(minutes int, free, each int64) int64 {
		for range minutes {
			if !f.due(now) {
				t.Fatal("not due after a minute")
			}
			f.observe(now, free)
			now, free = now.Add(forecastInterval), free+each
		}
		return free
	}
	free := watch(forecastLeast, 10_000, -10)
	if _, known := f.left(); known {
		t.Error("known after too short a time")
	}
	free = watch(1, free, -10)
	if left, known := f.left(); !known || left != 990*time.Minute {
		t.Errorf("%v left, want 990 minutes", left)
	}
	free = watch(2*forecastSamples, free, +10)
	if _, known := f.left(); known {
		t.Error("a disk that becomes empty is said to fill up")
	}
	now = now.Add(time.Hour) // the machine slept
	watch(1, free, 0)
	if len(f.free) != 1 {
		t.Errorf("%d samples from before a pause count", len(f.free)-1)
	}
}
