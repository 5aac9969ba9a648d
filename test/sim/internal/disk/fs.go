package disk

import (
	"io"
	"os"
	"path/filepath"
	"time"

	"balsa/log/vfs"
)

// metadataDir is the only folder of a data directory that has real files.
const metadataDir = "metadata"

var _ vfs.FS = (*Mount)(nil)

// OpenFile implements vfs.FS.
func (m *Mount) OpenFile(path string, create bool) (vfs.File, error) {
	f, err := m.fs.OpenFile(m.inMem(path), create)
	if err != nil {
		return nil, err
	}
	m.open.Add(1)
	return &file{File: f, mount: m, name: path}, nil
}

// MkdirAll implements vfs.FS.
func (m *Mount) MkdirAll(path string) error {
	if filepath.Base(path) == metadataDir {
		return os.MkdirAll(path, 0o700)
	}
	return m.fs.MkdirAll(m.inMem(path))
}

// Exists implements vfs.FS. It also finds the real files.
func (m *Mount) Exists(path string) (bool, error) {
	if m.has(m.inMem(path)) {
		return true, nil
	}
	return vfs.OS{}.Exists(path)
}

// Rename implements vfs.FS.
func (m *Mount) Rename(from, to string) error { return m.fs.Rename(m.inMem(from), m.inMem(to)) }

// Remove implements vfs.FS.
func (m *Mount) Remove(path string) error { return m.fs.Remove(m.inMem(path)) }

// RemoveAll implements vfs.FS.
func (m *Mount) RemoveAll(path string) error { return m.fs.RemoveAll(m.inMem(path)) }

// SyncDir implements vfs.FS.
func (m *Mount) SyncDir(path string) error { return m.fs.SyncDir(m.inMem(path)) }

// ReadDir implements vfs.FS.
func (m *Mount) ReadDir(path string) ([]string, error) { return m.fs.ReadDir(m.inMem(path)) }

// ReadFile implements vfs.FS.
func (m *Mount) ReadFile(path string) ([]byte, error) { return m.fs.ReadFile(m.inMem(path)) }

// Lock implements vfs.FS.
func (m *Mount) Lock(path string) (io.Closer, error) { return m.fs.Lock(m.inMem(path)) }

// ModTime implements vfs.FS.
func (m *Mount) ModTime(path string) (time.Time, error) { return m.fs.ModTime(m.inMem(path)) }

// SetModTime implements vfs.FS.
func (m *Mount) SetModTime(path string, t time.Time) error { return m.fs.SetModTime(m.inMem(path), t) }

// file tells the disk's records of writes and fsyncs.
type file struct {
	vfs.File
	mount *Mount
	name  string
}

func (f *file) Name() string { return f.name }

func (f *file) WriteAt(p []byte, off int64) (int, error) { return f.WritevAt([][]byte{p}, off) }

func (f *file) WritevAt(bufs [][]byte, off int64) (int, error) {
	n, err := f.File.WritevAt(bufs, off)
	if err == nil && !f.mount.detached.Load() {
		f.mount.disk.records.written(f.File.Name(), bufs)
	}
	return n, err
}

func (f *file) Sync() error {
	err := f.File.Sync()
	if !f.mount.detached.Load() {
		f.mount.disk.records.synced(f.File.Name(), err == nil)
	}
	return err
}

func (f *file) Close() error {
	err := f.File.Close()
	if err == nil {
		f.mount.open.Add(-1)
	}
	return err
}
