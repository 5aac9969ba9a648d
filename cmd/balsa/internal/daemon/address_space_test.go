//go:build linux

package daemon

import (
	"runtime/debug"
	"syscall"
	"testing"

	"balsa/internal/testenv"
)

func TestAddressSpaceLimitsMemory(t *testing.T) {
	const space = 1 << 50 // more than this process needs, with the race detector too
	var before syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_AS, &before); err != nil {
		t.Fatal(err)
	}
	if before.Max < space {
		testenv.Skip(t, "the address space is limited already")
	}
	memory := debug.SetMemoryLimit(-1)
	t.Cleanup(func() {
		debug.SetMemoryLimit(memory)
		if err := syscall.Setrlimit(syscall.RLIMIT_AS, &before); err != nil {
			t.Error(err)
		}
	})
	if err := syscall.Setrlimit(syscall.RLIMIT_AS, &syscall.Rlimit{Cur: space, Max: before.Max}); err != nil {
		t.Fatal(err)
	}
	if err := respectAddressSpace(); err != nil {
		t.Fatal(err)
	}
	if got, want := debug.SetMemoryLimit(-1), int64(space/10*4); got > want+10 || got < want {
		t.Errorf("memory limit %d, want %d", got, want)
	}
}
