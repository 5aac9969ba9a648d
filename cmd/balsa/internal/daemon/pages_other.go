//go:build !linux

package daemon

func releasePages([]byte) {}
