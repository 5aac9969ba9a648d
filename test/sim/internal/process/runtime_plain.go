//go:build !simruntime

package process

import "time"

// Supported says whether this program was built with Overlay.
const Supported = false

func enter(*Process) {}

func currentStack() stack { return stack{} }

// SetDate sets the system clock of all processes. It has no effect in this program.
func SetDate(time.Time) {}

// Seed decides the order of the goroutines. It has no effect in this program.
func Seed(uint64) {}
