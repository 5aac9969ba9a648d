// Package scratch is a file system for one directory whose files end with the process.
//
// Names, and the last bytes of each file, are in memory. Earlier bytes go to a spill file on the disk,
// which is never fsynced, and is open only during a read or write. So a small file costs no system
// call, a large one at most maxTail bytes of memory, and none needs a descriptor.
package scratch

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"sync"
	"time"

	"balsa/log/vfs"
)

// FS is a vfs.FS with a single directory: only the base names of paths count.
type FS struct {
	disk   vfs.FS
	prefix string

	mu      sync.Mutex // guards the fields below
	files   map[string]*content
	created int
}

var _ vfs.FS = (*FS)(nil)

// New returns an empty FS. The paths of its spill files on disk begin with prefix, and must be unused.
// It creates their directory if necessary.
func New(disk vfs.FS, prefix string) *FS {
	return &FS{disk: disk, prefix: prefix, files: map[string]*content{}}
}

func missing(op, name string) error { return &fs.PathError{Op: op, Path: name, Err: fs.ErrNotExist} }

// OpenFile implements vfs.FS.
func (s *FS) OpenFile(name string, create bool) (vfs.File, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.files[path.Base(name)]
	if c == nil {
		if !create {
			return nil, missing("open", name)
		}
		s.created++
		c = &content{disk: s.disk, spillPath: s.prefix + "." + strconv.Itoa(s.created)}
		c.users.Store(1)
		s.files[path.Base(name)] = c
	}
	c.users.Add(1)
	return &file{content: c, name: name}, nil
}

// Rename implements vfs.FS.
func (s *FS) Rename(from, to string) error {
	s.mu.Lock()
	c := s.files[path.Base(from)]
	if c == nil {
		s.mu.Unlock()
		return missing("rename", from)
	}
	delete(s.files, path.Base(from))
	replaced := s.files[path.Base(to)]
	s.files[path.Base(to)] = c
	s.mu.Unlock()
	if replaced == nil {
		return nil
	}
	return replaced.release()
}

// Remove implements vfs.FS. An open file stays readable.
func (s *FS) Remove(name string) error {
	s.mu.Lock()
	c := s.files[path.Base(name)]
	delete(s.files, path.Base(name))
	s.mu.Unlock()
	if c == nil {
		return missing("remove", name)
	}
	return c.release()
}

// RemoveAll removes all files.
func (s *FS) RemoveAll(string) (err error) {
	s.mu.Lock()
	files := s.files
	s.files = map[string]*content{}
	s.mu.Unlock()
	for _, c := range files {
		err = errors.Join(err, c.release())
	}
	return err
}

// ReadDir lists all files.
func (s *FS) ReadDir(string) ([]string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.files)), nil
}

// ReadFile implements vfs.FS.
func (s *FS) ReadFile(name string) ([]byte, error) {
	f, err := s.OpenFile(name, false)
	if err != nil {
		return nil, err
	}
	size, _ := f.Size() // it never fails
	b, err := io.ReadAll(io.NewSectionReader(f, 0, size))
	return b, errors.Join(err, f.Close())
}

// Exists reports whether a file exists.
func (s *FS) Exists(name string) (bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.files[path.Base(name)] != nil, nil
}

// MkdirAll does nothing.
func (*FS) MkdirAll(string) error { return nil }

// SyncDir does nothing.
func (*FS) SyncDir(string) error { return nil }

// Lock is not supported.
func (*FS) Lock(string) (io.Closer, error) { return nil, errors.ErrUnsupported }

// ModTime is not supported.
func (*FS) ModTime(string) (time.Time, error) { return time.Time{}, errors.ErrUnsupported }

// SetModTime is not supported.
func (*FS) SetModTime(string, time.Time) error { return errors.ErrUnsupported }
