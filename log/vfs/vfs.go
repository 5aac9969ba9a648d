// Package vfs gives the logs access to the disk. All file operations go through its small
// interfaces, so that tests can make each of them fail, and crash the disk at any moment.
// Injection describes such faults as values.
package vfs

import (
	"errors"
	"io"
	"time"
)

// ErrLocked means that the lock is held already, by another process or by this one.
var ErrLocked = errors.New("locked by another process")

// File is an open file. ReadAt may be called concurrently with every other method. Only one
// goroutine may write at a time.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	// WritevAt writes the buffers one after another at off, with as few system calls as possible.
	// It returns the number of bytes written, also after an error.
	WritevAt(bufs [][]byte, off int64) (int, error)
	// Sync is fdatasync: it returns when the file's data, and the size needed to read it, are
	// durable.
	Sync() error
	Truncate(size int64) error
	Size() (int64, error)
	Name() string
}

// FS is a file system. Paths are separated by slashes. All methods may be called concurrently. The
// error for a missing file is an fs.ErrNotExist.
type FS interface {
	// OpenFile opens a file for reading and writing. If create is set it creates a missing one with
	// mode 0600.
	OpenFile(path string, create bool) (File, error)
	Rename(from, to string) error // durable after a SyncDir
	Remove(path string) error
	RemoveAll(path string) error // no error if path does not exist
	MkdirAll(path string) error
	SyncDir(path string) error
	ReadDir(path string) ([]string, error) // returns base names, sorted
	ReadFile(path string) ([]byte, error)
	Exists(path string) (bool, error)
	// ModTime returns when the file was last written or truncated, or the time of a later SetModTime.
	// A file system that keeps no times returns errors.ErrUnsupported.
	ModTime(path string) (time.Time, error)
	// SetModTime sets the modification time. No Sync makes it durable; a crash may restore the old one.
	SetModTime(path string, t time.Time) error
	// Lock takes an exclusive lock on path for this process until it is closed. ErrLocked means
	// that it is held already.
	Lock(path string) (io.Closer, error)
}
