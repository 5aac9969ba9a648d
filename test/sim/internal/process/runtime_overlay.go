//go:build simruntime

package process

import (
	"runtime"
	"time"
)

// Supported says whether this program was built with Overlay.
const Supported = true

func enter(p *Process) { runtime.EnterSimProcess(p) }

func currentStack() stack { return runtime.SimFrames() }

// SetDate sets the system clock of all processes. Call it in the bubble, before they start.
func SetDate(now time.Time) { runtime.SimDateOffset += now.UnixNano() - time.Now().UnixNano() }

// Seed decides the order of the goroutines, and the results of package math/rand. Call it in the
// bubble. With GOMAXPROCS=1, two runs are then the same until the first garbage collection.
func Seed(seed uint64) { runtime.SeedSim(seed) }
