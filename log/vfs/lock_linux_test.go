package vfs

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// A child process has a copy of each descriptor between its fork and its exec.
func TestLockEndsAlthoughItsDescriptorHasACopy(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	for range 2 {
		lock, err := OS{}.Lock(path)
		if err != nil {
			t.Fatal(err)
		}
		copied, err := syscall.Dup(int(lock.(interface{ Fd() uintptr }).Fd()))
		if err != nil {
			t.Fatal(err)
		}
		file := os.NewFile(uintptr(copied), path)
		t.Cleanup(func() { _ = file.Close() })
		if err := lock.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
