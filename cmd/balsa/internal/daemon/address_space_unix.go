//go:build linux || darwin || freebsd

package daemon

import (
	"math"
	"runtime/debug"
	"syscall"
)

// addressSpaceRatio is the part of a limited address space that Go's memory may take. The rest is
// for stacks, for what Go reserves without using it, and for gaps too small for a large buffer.
const addressSpaceRatio = 0.4

// respectAddressSpace lowers the memory limit of Go's collector if the address space is limited
// (ulimit -v). The collector does not know of that limit, and the process ends when it reaches it.
func respectAddressSpace() error {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_AS, &limit); err != nil {
		return err
	}
	if uint64(limit.Cur) >= math.MaxInt64 { //nolint:unconvert // int64 on FreeBSD
		return nil // unlimited
	}
	debug.SetMemoryLimit(min(int64(float64(limit.Cur)*addressSpaceRatio), debug.SetMemoryLimit(-1)))
	return nil
}
