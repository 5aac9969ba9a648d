// Package daemon prepares the process of a server: its settings, resource limits, log and systemd.
//
// Settings come from flags, environment and configuration file. Each error names the place of the
// mistake.
package daemon

import (
	"log/slog"
	"runtime/debug"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// Prepare sets the limits and the timer slack of the process. The server starts even if that fails.
func Prepare(logger *slog.Logger) {
	if err := raiseFileLimit(); err != nil {
		logger.Warn("could not raise the limit of open files", "err", err)
	}
	if err := LimitMemory(); err != nil {
		logger.Debug("no memory limit found", "reason", err)
	}
	if err := respectAddressSpace(); err != nil {
		logger.Debug("no limit of address space found", "reason", err)
	}
	if err := relaxTimers(); err != nil {
		logger.Debug("the slack of timers stays as it is", "reason", err)
	}
	logger.Debug("memory limit", "bytes", debug.SetMemoryLimit(-1))
}

// LimitMemory gives Go's collector 80 % of the container's limit, unless GOMEMLIMIT is set. The kernel
// kills the process at that limit, which the collector does not know of.
func LimitMemory() error {
	_, err := memlimit.Set(memlimit.WithRatio(0.8), memlimit.WithLogger(slog.New(slog.DiscardHandler)))
	return err
}

// Ballast returns memory that is never used, so it takes no physical memory. Go's garbage
// collector runs when the heap has doubled, and counts it as live. Without it a broker with little
// load has a heap of 3 MB and collects ten times a second, which delays every hundredth message. It
// also counts for the memory limit, so with a low limit there is none.
func Ballast() []byte {
	const size, minLimit = 16 << 20, 512 << 20
	if debug.SetMemoryLimit(-1) < minLimit {
		return nil
	}
	ballast := make([]byte, size)
	releasePages(ballast) // Go writes zeros to all of it if any of its pages was used before
	return ballast
}
