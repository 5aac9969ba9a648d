package loadgen

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
	"testing"
	"time"
)

func TestCPUTimeAgreesWithGetrusage(t *testing.T) {
	used := func() time.Duration {
		var usage syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
			t.Fatal(err)
		}
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	before := used()
	for before < 10*clockTick {
		before = used()
	}
	got, err := ProcessCPUTime(os.Getpid())
	// User time and system time are each rounded down to a tick.
	if after := used(); err != nil || got < before-2*clockTick || got > after+clockTick {
		t.Errorf("got %v, %v; getrusage says %v to %v", got, err, before, after)
	}
}

func TestField(t *testing.T) {
	pid := os.Getpid()
	if got, err := ProcessField(pid, "status", "Pid"); err != nil || got != int64(pid) {
		t.Errorf("Pid is %d, %v; want %d", got, err, pid)
	}
	if _, err := ProcessField(pid, "status", "Vm"); err == nil {
		t.Error("the beginning of a name matches")
	}
	if _, err := ProcessField(-1, "status", "Pid"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("no such process: %v", err)
	}
}
