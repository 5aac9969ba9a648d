package health

import (
	"cmp"
	"errors"
	"path/filepath"
	"time"

	"balsa/log/vfs"
)

const (
	// creationFile is the file that probeCreation creates. A log deletes such a file when it opens.
	creationFile = "disk-probe.tmp"
	// failureAge is how long a failure counts. A leader repeats a refused append within ten seconds.
	failureAge = 12 * time.Second
)

// probeCreation creates a file in dir, writes to it if asked to, and deletes it.
func probeCreation(fsys vfs.FS, dir string, write bool) error {
	path := filepath.Join(dir, creationFile)
	f, err := fsys.OpenFile(path, true)
	if err != nil {
		return err
	}
	if write {
		if _, err = f.WriteAt([]byte{'\n'}, 0); err == nil {
			err = f.Sync()
		}
	}
	return errors.Join(err, f.Close(), fsys.Remove(path))
}

// failures counts the probes before which an operation on the logs has failed. A single error ends by
// itself, and the logs repeat the operation.
type failures struct {
	count   int // each came within failureAge of the one before
	at      time.Time
	err     error
	lasting *failure // to be tried again; nil: none
	tidied  bool     // no probe has left its file since the start, or since the last failure
}

// look tries the last failure again, and records it or a newer one. It touches the disk.
func (f *failures) look(logs *WatchedFS, dir string) {
	if f.lasting != nil && !isFault(f.lasting.retry()) {
		f.lasting = nil
	}
	if f.lasting = cmp.Or(f.lasting, logs.latest.Swap(nil)); f.lasting == nil {
		// The other probe overwrites a file, so it needs no inode.
		create := func() error { return probeCreation(logs.FS, dir, false) }
		err := create()
		if !isFault(err) {
			return
		}
		f.lasting = &failure{err, create}
	}
	if time.Since(f.at) > failureAge {
		f.count = 0
	}
	f.count, f.at, f.err = f.count+1, time.Now(), f.lasting.err
}

func (f *failures) recur() bool { return f.count >= failLimit && time.Since(f.at) <= failureAge }

// tidy deletes the files that a crash or a failure in probeCreation has left in some folders of dir. It does so
// once after the start, and once after each failure has ended.
func (f *failures) tidy(fsys vfs.FS, dir string, folders []string) {
	was := f.tidied
	if f.tidied = f.lasting == nil; was || !f.tidied {
		return
	}
	for _, folder := range folders {
		path := filepath.Join(dir, folder, creationFile)
		if left, _ := fsys.Exists(path); left && fsys.Remove(path) != nil {
			f.tidied = false
		}
	}
}
