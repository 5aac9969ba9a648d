package resources

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"balsa/internal/throttle"
	"balsa/internal/timers"
	"balsa/log/vfs"
)

const (
	// TrashDir is the name of the trash in the data directory.
	TrashDir = "trash"
	// shrinkStep is how many bytes of a file are freed at once. Files are cut at multiples of it: a cut
	// within a large page zeroes the page's rest, which sendfile may have left in a socket.
	shrinkStep = 8 << 20
	// smallFile is the size up to which a file is deleted at once.
	smallFile = 1 << 20
	// overdueAfter is how long one pass through the trash yields at most. So deletion keeps up
	// with producers.
	overdueAfter = time.Minute
	// trashRetry is the pause after a failed deletion.
	trashRetry = 10 * time.Second
)

// Trash is the operating system's file system with deletion in the background. While a file system
// frees a gigabyte, the fsyncs of all other files can wait for a second. So Remove and RemoveAll only
// move their files to a directory, and Run frees them in steps.
//
// It deletes at once if the disk is running full, or if the files cannot be moved.
type Trash struct {
	vfs.OS
	dir    string
	budget *throttle.Disk
	logger *slog.Logger
	added  chan struct{}
	// moving is held for reading until a move is durable. If the file shrank earlier, a power cut
	// could leave a part of it under its old name.
	moving sync.RWMutex
}

// NewTrash returns the trash of a data directory.
func NewTrash(dataDir string, budget *throttle.Disk, logger *slog.Logger) *Trash {
	return &Trash{dir: filepath.Join(dataDir, TrashDir), budget: budget, logger: logger, added: make(chan struct{}, 1)}
}

// Remove implements vfs.FS.
func (t *Trash) Remove(path string) error {
	if info, err := os.Lstat(path); err == nil && !info.IsDir() && info.Size() > smallFile && t.move(path) {
		return nil
	}
	return t.OS.Remove(path)
}

// RemoveAll implements vfs.FS.
func (t *Trash) RemoveAll(path string) error {
	if _, err := os.Lstat(path); err == nil && t.move(path) {
		return nil
	}
	return t.OS.RemoveAll(path)
}

// move moves a file or directory to the trash, and reports whether it is gone from path.
func (t *Trash) move(path string) bool {
	t.moving.RLock()
	defer t.moving.RUnlock()
	to := filepath.Join(t.dir, filepath.Base(path)+"."+rand.Text())
	if t.budget.Scarce() || t.MkdirAll(t.dir) != nil || t.Rename(path, to) != nil {
		return false
	}
	if t.SyncDir(filepath.Dir(path)) != nil {
		_ = t.OS.RemoveAll(to) // it must not shrink, see moving
	}
	select {
	case t.added <- struct{}{}:
	default:
	}
	return true
}

// Run empties the trash until ctx ends. It begins with the files that the last process has left.
func (t *Trash) Run(ctx context.Context) {
	for ctx.Err() == nil {
		if err := t.empty(ctx); err != nil && ctx.Err() == nil {
			t.logger.Error("cannot free the space of deleted files", "dir", t.dir, "err", err)
			timers.Sleep(ctx, trashRetry)
			continue
		}
		select {
		case <-t.added:
		case <-ctx.Done():
		}
	}
}

// empty deletes the files that are in the trash now.
func (t *Trash) empty(ctx context.Context) error {
	t.moving.Lock()
	entries, err := os.ReadDir(t.dir)
	t.moving.Unlock()
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	overdue := time.Now().Add(overdueAfter)
	step := func(work func() error) error {
		began := time.Now()
		err := work()
		if began.Before(overdue) {
			t.budget.Yield(ctx, began)
		}
		return cmp.Or(err, ctx.Err())
	}
	return cmp.Or(deleteEach(t.dir, entries, step), err)
}

// deleteEach deletes entries of a directory, and passes each piece of that work to step. It goes on
// after an error, unless that is context.Canceled, and returns the first.
func deleteEach(dir string, entries []fs.DirEntry, step func(work func() error) error) (first error) {
	for _, entry := range entries {
		err := deleteEntry(filepath.Join(dir, entry.Name()), entry, step)
		if errors.Is(err, context.Canceled) {
			return err
		}
		if !errors.Is(err, fs.ErrNotExist) { // an operator may empty the trash
			first = cmp.Or(first, err)
		}
	}
	return first
}

func deleteEntry(path string, entry fs.DirEntry, step func(work func() error) error) error {
	switch {
	case entry.IsDir():
		entries, err := os.ReadDir(path)
		if err = cmp.Or(err, deleteEach(path, entries, step)); err != nil {
			return err
		}
	case entry.Type().IsRegular():
		// A file that cannot shrink is deleted in one step.
		if err := shrink(path, step); errors.Is(err, context.Canceled) {
			return err
		}
	}
	return step(func() error { return os.Remove(path) })
}

// shrink cuts a file down to its last step, unless anybody can still read it.
func shrink(path string, step func(work func() error) error) error {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || info.Size() <= shrinkStep || !isLastUse(f) {
		return err
	}
	for size := (info.Size() - 1) / shrinkStep * shrinkStep; size > 0 && err == nil; size -= shrinkStep {
		// A file system with a journal frees the blocks at the next fsync, whoever calls it.
		err = step(func() error { return cmp.Or(f.Truncate(size), f.Sync()) })
	}
	return err
}
