// Package diskerr says what the errors of file systems mean.
package diskerr

import (
	"errors"
	"io/fs"
	"slices"
	"syscall"
)

// IsCorrupt reports whether the file system or the device has found a file damaged. EIO does not
// count, because it may also mean that the whole disk is away for a while.
func IsCorrupt(err error) bool {
	errno, ok := errors.AsType[syscall.Errno](err)
	return ok && slices.Contains(corrupt, errno)
}

// IsUnreadable reports whether an error is EIO, or IsCorrupt.
func IsUnreadable(err error) bool { return errors.Is(err, syscall.EIO) || IsCorrupt(err) }

// OfParent returns the error of an fsync of a directory's parent. It returns nil if the parent is closed
// to this user or is read-only, because then an administrator has created the directory.
func OfParent(err error) error {
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS) || errors.Is(err, syscall.EINVAL) ||
		errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}
