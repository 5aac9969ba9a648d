package daemon

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"balsa/internal/timers"
)

const (
	// The process rests if it allocates less than restingBytes in restCheck.
	restCheck    = 3 * time.Second
	restingBytes = 8 << 20
	// leastGrowth is the growth of the live heap that is worth a collection, in bytes.
	leastGrowth = 16 << 20
)

// ReleaseAfterGrowth returns free memory to the system when the heap has grown and the process then
// rests, as after the declaration of many queues. It runs until ctx ends. Go would keep as much garbage as
// there is live data for minutes, because a resting process collects nothing.
func ReleaseAfterGrowth(ctx context.Context) {
	var w growthWatch
	timers.Every(ctx, restCheck, func() {
		if w.due(readHeap()) {
			debug.FreeOSMemory()
			w.settled = readHeap().live
		}
	})
}

// heap has the bytes that were live at the last collection, and those of all allocations so far.
type heap struct{ live, allocated uint64 }

func readHeap() heap {
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(samples)
	return heap{samples[0].Value.Uint64(), samples[1].Value.Uint64()}
}

// growthWatch decides when memory is released.
type growthWatch struct {
	settled   uint64 // the smallest live heap since the last release; 0 before the first check
	allocated uint64 // at the last check
}

func (w *growthWatch) due(now heap) bool {
	rests := now.allocated-w.allocated < restingBytes
	if w.allocated = now.allocated; w.settled == 0 || now.live < w.settled {
		w.settled = now.live
	}
	return rests && now.live >= w.settled+leastGrowth
}
