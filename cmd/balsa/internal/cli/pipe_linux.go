package cli

import "golang.org/x/sys/unix"

// unreadBytes returns at least the number of bytes that wait for the reader. The number of a Unix socket
// includes the kernel's overhead, and that of a TCP socket ends at the other machine's kernel.
func unreadBytes(fd int, socket bool) (int, error) {
	request := uint(unix.TIOCINQ) // FIONREAD
	if socket {
		request = unix.SIOCOUTQ
	}
	n, err := unix.IoctlGetUint32(fd, request)
	return int(n), err
}

// countSurvives reports whether a result of unreadBytes holds, given the events after it. A pipe keeps
// its bytes when the reader ends. A socket drops them and gets an error, which a failed write clears.
func countSurvives(socket, broken bool, events int16) bool {
	return !socket || !broken && events&unix.POLLERR == 0
}
