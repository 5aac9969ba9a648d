package daemon

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// defaultSlack is by how much Linux may delay a timer, unless somebody has chosen another time.
	defaultSlack = 50 * time.Microsecond
	// timerSlack is far below all of a broker's time limits. A larger one delays records when all
	// threads are in fsyncs.
	timerSlack = 200 * time.Microsecond
)

// relaxTimers lets the kernel delay the timers of all threads by up to timerSlack. New threads
// inherit that. A slack that the operator has chosen stays, such as systemd's TimerSlackNSec.
//
// Go's runtime looks at its threads every 20 µs plus the slack. If one has been in a system call for
// that long, it wakes another in its place. With the default slack this happens for nearly every
// fsync, and costs a broker with little load a tenth of its processor time.
//
// In a program with cgo, relaxTimers fails with ENOTSUP.
func relaxTimers() error {
	slack, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	if err != nil || time.Duration(slack) != defaultSlack {
		return err
	}
	if _, _, errno := syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(timerSlack), 0); errno != 0 {
		return errno
	}
	return nil
}
