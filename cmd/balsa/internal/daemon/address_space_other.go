//go:build !linux && !darwin && !freebsd

package daemon

// respectAddressSpace does nothing on this system.
func respectAddressSpace() error { return nil }
