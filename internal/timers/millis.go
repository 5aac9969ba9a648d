package timers

import (
	"math"
	"time"
)

// WaitMillis returns a wait as a request has it. It rounds up: a caller that asks until a deadline
// would otherwise ask in a busy loop during its last millisecond.
func WaitMillis(wait time.Duration) int32 {
	wait = min(max(wait, 0), math.MaxInt32*time.Millisecond)
	return int32((wait + time.Millisecond - 1).Milliseconds())
}
