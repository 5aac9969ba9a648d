package health

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"

	"balsa/log/vfs"
)

// WatchedFS is a file system that remembers its latest failed operation, for a Monitor. It is safe for
// concurrent use.
type WatchedFS struct {
	vfs.FS
	latest atomic.Pointer[failure]
}

// failure is an operation that has failed.
type failure struct {
	err error
	// retry does a like operation that changes no data, to see whether the cause lasts.
	retry func() error
}

// Watch returns fsys with a watch on its errors.
func Watch(fsys vfs.FS) *WatchedFS { return &WatchedFS{FS: fsys} }

// isFault reports whether an error is more than an answer, such as that a file does not exist.
func isFault(err error) bool {
	return err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, io.EOF) && !errors.Is(err, fs.ErrClosed)
}

// changed records the result of a change of the file or directory at path, and returns it.
func (w *WatchedFS) changed(path string, err error) error {
	if isFault(err) {
		w.latest.Store(&failure{err, func() error { return probeCreation(w.FS, filepath.Dir(path), true) }})
	}
	return err
}

// read records the result of opening a file or of reading from it, and returns it.
func (w *WatchedFS) read(path string, off int64, err error) error {
	if isFault(err) {
		w.latest.Store(&failure{err, func() error {
			f, err := w.FS.OpenFile(path, false)
			if err != nil {
				return err
			}
			defer func() { _ = f.Close() }() // nothing was written
			_, err = f.ReadAt(make([]byte, 1), off)
			return err
		}})
	}
	return err
}

// OpenFile implements vfs.FS.
func (w *WatchedFS) OpenFile(path string, create bool) (vfs.File, error) {
	f, err := w.FS.OpenFile(path, create)
	switch {
	case err == nil:
		return &watchedFile{f, w, path}, nil
	case create:
		return nil, w.changed(path, err)
	}
	return nil, w.read(path, 0, err)
}

// Rename implements vfs.FS.
func (w *WatchedFS) Rename(from, to string) error { return w.changed(from, w.FS.Rename(from, to)) }

// Remove implements vfs.FS.
func (w *WatchedFS) Remove(path string) error { return w.changed(path, w.FS.Remove(path)) }

// RemoveAll implements vfs.FS.
func (w *WatchedFS) RemoveAll(path string) error { return w.changed(path, w.FS.RemoveAll(path)) }

// MkdirAll implements vfs.FS.
func (w *WatchedFS) MkdirAll(path string) error { return w.changed(path, w.FS.MkdirAll(path)) }

// SyncDir implements vfs.FS.
func (w *WatchedFS) SyncDir(path string) error {
	err := w.FS.SyncDir(path)
	if isFault(err) {
		w.latest.Store(&failure{err, func() error { return w.FS.SyncDir(path) }})
	}
	return err
}

// ReadDir implements vfs.FS.
func (w *WatchedFS) ReadDir(path string) ([]string, error) {
	names, err := w.FS.ReadDir(path)
	if isFault(err) {
		w.latest.Store(&failure{err, func() error {
			_, err := w.FS.ReadDir(path)
			return err
		}})
	}
	return names, err
}

// ReadFile implements vfs.FS.
func (w *WatchedFS) ReadFile(path string) ([]byte, error) {
	b, err := w.FS.ReadFile(path)
	return b, w.read(path, 0, err)
}

type watchedFile struct {
	vfs.File
	fs   *WatchedFS
	path string
}

// OSFile lets vfs.OSFile find the file, for sendfile.
func (f *watchedFile) OSFile() *os.File { return vfs.OSFile(f.File) }

func (f *watchedFile) ReadAt(p []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(p, off)
	return n, f.fs.read(f.path, off+int64(n), err)
}

func (f *watchedFile) WriteAt(p []byte, off int64) (int, error) {
	n, err := f.File.WriteAt(p, off)
	return n, f.fs.changed(f.path, err)
}

func (f *watchedFile) WritevAt(bufs [][]byte, off int64) (int, error) {
	n, err := f.File.WritevAt(bufs, off)
	return n, f.fs.changed(f.path, err)
}

func (f *watchedFile) Sync() error { return f.fs.changed(f.path, f.File.Sync()) }

func (f *watchedFile) Truncate(size int64) error { return f.fs.changed(f.path, f.File.Truncate(size)) }
