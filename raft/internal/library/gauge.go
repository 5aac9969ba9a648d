package library

import "runtime"

// gaugeReader is the function with which hashicorp/raft reads the age of a leader's oldest entry.
const gaugeReader = "github.com/hashicorp/raft.oldestLog"

// EndGauge ends the calling goroutine if it is the library's loop for that gauge. Only FirstIndex may
// call it.
//
// The library has no setting for the loop, holds no lock in it, and does not wait for it. balsa reads no
// such gauge. A thousand idle leaders would wake the process a hundred times a second, and each would
// open its oldest segment.
func EndGauge() {
	var caller [1]uintptr
	const skipped = 3 // Callers, EndGauge and FirstIndex
	frame, _ := runtime.CallersFrames(caller[:runtime.Callers(skipped, caller[:])]).Next()
	if frame.Function == gaugeReader {
		runtime.Goexit()
	}
}
