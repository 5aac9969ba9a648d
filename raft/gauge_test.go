package raft

import (
	"runtime/pprof"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"balsa/log/vfs"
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

// A read would open a file of each idle partition, and a node can have more partitions than open files.
func TestIdleLeaderReadsNoFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, disk := leaderOfALongLog(t)
		disk.Reset(nil)
		time.Sleep(time.Minute)
		if reads := disk.Count(vfs.OpRead).Ops; reads > 0 {
			t.Errorf("the leader read its disk %d times in an idle minute", reads)
		}
	})
}
