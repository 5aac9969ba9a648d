package resources

import (
	"os"

	"golang.org/x/sys/unix"
)

// isLastUse reports whether a file has only one name, and f is its only descriptor in any process. A
// fetch may still send a deleted segment, and a backup may have a hard link to it.
func isLastUse(f *os.File) bool {
	var stat unix.Stat_t
	if unix.Fstat(int(f.Fd()), &stat) != nil || stat.Nlink != 1 {
		return false
	}
	// The kernel grants a write lease only if there is no other descriptor.
	if _, err := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_WRLCK); err != nil {
		return false
	}
	_, err := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_UNLCK)
	return err == nil
}
