package vfs

import (
	"os"
	"time"
)

// ModTime returns the modification time of a file.
func (OS) ModTime(path string) (time.Time, error) {
	info, err := os.Stat(path)
	if err != nil {
		return time.Time{}, err
	}
	return info.ModTime(), nil
}

// SetModTime sets the modification time of a file.
func (OS) SetModTime(path string, t time.Time) error { return os.Chtimes(path, time.Time{}, t) }

// ModTime never fails because of a rule.
func (f *Fault) ModTime(path string) (time.Time, error) { return f.fs.ModTime(path) }

// SetModTime never fails because of a rule.
func (f *Fault) SetModTime(path string, t time.Time) error { return f.fs.SetModTime(path, t) }

// ModTime returns the modification time of a file, by the system's clock.
func (m *Mem) ModTime(p string) (time.Time, error) {
	f, err := m.OpenFile(p, false)
	if err != nil {
		return time.Time{}, err
	}
	node := f.(*memFile).inode
	node.mu.RLock()
	defer node.mu.RUnlock()
	return node.modified, nil
}

// SetModTime sets the modification time of a file. A crash does not undo it.
func (m *Mem) SetModTime(p string, t time.Time) error {
	f, err := m.OpenFile(p, false)
	if err != nil {
		return err
	}
	node := f.(*memFile).inode
	node.mu.Lock()
	defer node.mu.Unlock()
	node.modified = t
	return nil
}
