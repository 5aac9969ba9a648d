package raft

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

// The heartbeats of idle groups leave hardly any garbage.
func TestIdleGroupsMakeLittleGarbage(t *testing.T) {
	const few, many, seconds = 30, 330, 20
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, 3, 0)
		f.start()
		allocated := func(first, end int) int64 {
			f.open(first, end)
			f.awaitLeaders(first, end)
			time.Sleep(10 * time.Second)
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			time.Sleep(seconds * time.Second)
			runtime.ReadMemStats(&after)
			return int64(after.TotalAlloc - before.TotalAlloc)
		}
		base := allocated(0, few)
		each := (allocated(few, many) - base) / (many - few) / seconds
		// The fleet's pipes take 200 bytes. The race detector drops pooled lists at random.
		if each > 280 && !raceEnabled {
			t.Errorf("%d bytes a second for each group", each)
		}
	})
}
