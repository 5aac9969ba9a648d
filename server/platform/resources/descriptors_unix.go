//go:build linux || darwin || freebsd

package resources

import (
	"math"
	"os"
	"syscall"
)

// OpenDescriptors returns how many files the process has open, or 0 if the system does not tell.
func OpenDescriptors() int {
	all, err := os.ReadDir("/dev/fd")
	if err != nil {
		return 0
	}
	return len(all)
}

// DescriptorLimit returns how many files the process may open. Go raises the soft limit to the hard
// limit when a program starts.
func DescriptorLimit() uint64 {
	var l syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l); err != nil {
		return math.MaxInt32
	}
	return uint64(l.Cur) //nolint:unconvert // int64 on FreeBSD
}
