//go:build !linux

package platform

// instance returns "", because balsa cannot identify a boot on this system.
func instance(string) string { return "" }
