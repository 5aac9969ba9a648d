//go:build unix

package daemon

import "syscall"

// raiseFileLimit raises the soft limit of open files to the hard one. Go does this at start as
// well, but tells nobody when it fails, and restores the old limit for children.
func raiseFileLimit() error {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return err
	}
	if limit.Cur >= limit.Max {
		return nil
	}
	limit.Cur = limit.Max
	return syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit)
}
