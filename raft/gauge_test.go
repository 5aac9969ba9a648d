package raft

import (
	"runtime/pprof"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// It looks at all goroutines, so it runs beside no other test.
func TestIdleLeaderKeepsNoGauge(t *testing.T) {
	gauges := func() int {
		var stacks strings.Builder
		if err := pprof.Lookup("goroutine").WriteTo(&stacks, 2); err != nil {
			t.Error(err)
		}
		return strings.Count(stacks.String(), "raft.emitLogStoreMetrics(")
	}
	synctest.Test(t, func(t *testing.T) {
		c, _ := newBubbleCluster(t, 3, everyAppend, Timing{})
		defer c.stop()
		c.write("a", 1)
		before := gauges()
		time.Sleep(time.Minute)
		if after := gauges(); after >= before {
			t.Errorf("%d loops for the gauge ran at first, and %d after a minute", before, after)
		}
	})
}
