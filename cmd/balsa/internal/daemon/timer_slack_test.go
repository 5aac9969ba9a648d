//go:build linux

package daemon

import (
	"errors"
	"runtime"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"balsa/internal/testenv"
)

func TestRelaxTimers(t *testing.T) {
	for before, want := range map[time.Duration]time.Duration{defaultSlack: timerSlack, time.Microsecond: time.Microsecond} {
		_, _, errno := syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(before), 0)
		if errors.Is(errno, syscall.ENOTSUP) {
			testenv.Skip(t, "the test is linked with cgo")
		}
		if err := relaxTimers(); err != nil || errno != 0 {
			t.Fatal(err, errno)
		}
		// Each goroutine holds a thread until all have one. Some of the threads are old, some new.
		const threads = 20
		var locked, done sync.WaitGroup
		locked.Add(threads)
		for range threads {
			done.Go(func() {
				runtime.LockOSThread()
				defer runtime.UnlockOSThread()
				locked.Done()
				locked.Wait()
				if slack, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0); err != nil || time.Duration(slack) != want {
					t.Errorf("with a slack of %v before, a thread has %v, want %v: %v", before, time.Duration(slack), want, err)
				}
			})
		}
		done.Wait()
	}
}
