//go:build !linux

package memory

// machineMemory returns 0, because balsa cannot query the memory on this system.
func machineMemory() int64 { return 0 }
