package disk

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// CopyTo gives another disk the present content of d, as a snapshot of a volume does. No goroutine
// may change d during the call, and no process may use the other disk yet.
func (d *Disk) CopyTo(other *Disk) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	other.mem = d.mem.Kill()
	if _, err := os.Stat(d.real); errors.Is(err, fs.ErrNotExist) { // no process has used it
		return nil
	}
	return os.CopyFS(other.real, os.DirFS(d.real))
}

// SetAside wipes the disk, and returns a function that brings its present content back. No process may use
// the disk during either call.
func (d *Disk) SetAside() (bringBack func()) {
	d.mu.Lock()
	mem, folder := d.mem, d.real
	d.mu.Unlock()
	d.Wipe()
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.mem, d.real = mem, folder
	}
}

// RealPath returns the place of a file that does not go through vfs. It holds until the next process has ended.
func (d *Disk) RealPath(name ...string) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return filepath.Join(d.real, filepath.Join(name...))
}
