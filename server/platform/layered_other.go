//go:build !linux

package platform

// layered returns false, because only Linux has overlayfs.
func layered(string) bool { return false }
