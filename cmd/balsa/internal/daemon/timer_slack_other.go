//go:build !linux

package daemon

// relaxTimers does nothing on this system.
func relaxTimers() error { return nil }
