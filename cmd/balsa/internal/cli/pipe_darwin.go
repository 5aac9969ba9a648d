package cli

import "golang.org/x/sys/unix"

// unreadBytes returns the number of bytes that wait for the reader. FIONREAD answers only at the
// reading end of a pipe here, but the size of either end is that number.
func unreadBytes(fd int, socket bool) (int, error) {
	if socket {
		return unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_NWRITE)
	}
	var info unix.Stat_t
	err := unix.Fstat(fd, &info)
	return int(info.Size), err
}

// countSurvives reports whether a result of unreadBytes holds, given the events after it. The bytes go
// with the reader's end.
func countSurvives(_, broken bool, events int16) bool { return !broken && events == 0 }
