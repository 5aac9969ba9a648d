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
	// trashDir is the name of the trash in the data directory.
	trashDir = "logs.deleted"
	// shrinkStep is how many bytes of a file are freed at once. A disk that discards them may serve
	// nothing else meanwhile, and each write and flush of a commit can meet another step.
	//
	// It cannot be smaller, because files are cut at multiples of it: a cut within a large page zeroes
	// the page's rest, which sendfile may have left in a socket.
	shrinkStep = 2 << 20
	// smallFile is the size up to which a file is deleted at once.
	smallFile = 1 << 20
	// A pass through the trash that has taken overdueAfter may be slower than the producers. It goes on
	// with larger steps and without pauses.
	overdueAfter = time.Minute
	overdueStep  = 128 << 20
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

// OpenTrash returns the trash of a data directory. If the disk is running full it first empties it,
// because the node may need that space to start.
func OpenTrash(dataDir string, budget *throttle.Disk, logger *slog.Logger) *Trash {
	t := &Trash{dir: filepath.Join(dataDir, trashDir), budget: budget, logger: logger, added: make(chan struct{}, 1)}
	if budget.RunsFull() {
		_ = t.OS.RemoveAll(t.dir) // Run tries again, and reports the error
	}
	return t
}

// Remove implements vfs.FS.
func (t *Trash) Remove(path string) error {
	if info, err := os.Lstat(path); err != nil || info.IsDir() || info.Size() <= smallFile {
		return t.OS.Remove(path)
	}
	return t.RemoveAll(path)
}

// RemoveAll implements vfs.FS.
func (t *Trash) RemoveAll(path string) error {
	if _, err := os.Lstat(path); err != nil || t.budget.RunsFull() {
		return t.OS.RemoveAll(path)
	}
	t.moving.RLock()
	defer t.moving.RUnlock()
	to := filepath.Join(t.dir, filepath.Base(path)+"."+rand.Text())
	if t.create() != nil || t.Rename(path, to) != nil {
		return t.OS.RemoveAll(path)
	}
	if err := cmp.Or(t.SyncDir(t.dir), t.SyncDir(filepath.Dir(path))); err != nil {
		return errors.Join(err, t.OS.RemoveAll(to)) // it must not shrink, see moving
	}
	select {
	case t.added <- struct{}{}:
	default:
	}
	return nil
}

// create creates the trash's directory durably, unless it exists.
func (t *Trash) create() error {
	if exists, err := t.Exists(t.dir); exists || err != nil {
		return err
	}
	return cmp.Or(t.MkdirAll(t.dir), t.SyncDir(filepath.Dir(t.dir)))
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
	if err := t.SyncDir(t.dir); err != nil { // the last process may have ended during a move
		return err
	}
	pass := trashPass{yield: t.budget.Yield, runsFull: t.budget.RunsFull, overdue: time.Now().Add(overdueAfter)}
	return cmp.Or(pass.deleteEach(ctx, t.dir, entries), err)
}

// trashPass deletes files in steps.
type trashPass struct {
	yield    func(ctx context.Context, began time.Time)
	runsFull func() bool
	overdue  time.Time
}

// deleteEach deletes entries of a directory. It goes on after an error, and returns the first.
func (p *trashPass) deleteEach(ctx context.Context, dir string, entries []fs.DirEntry) (first error) {
	for _, entry := range entries {
		err := p.delete(ctx, filepath.Join(dir, entry.Name()), entry)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if !errors.Is(err, fs.ErrNotExist) { // an operator may empty the trash
			first = cmp.Or(first, err)
		}
	}
	return first
}

func (p *trashPass) delete(ctx context.Context, path string, entry fs.DirEntry) error {
	switch {
	case entry.IsDir():
		entries, err := os.ReadDir(path)
		if err = cmp.Or(err, p.deleteEach(ctx, path, entries)); err != nil {
			return err
		}
	case entry.Type().IsRegular():
		_ = p.shrink(ctx, path) // a file that cannot shrink is deleted in one step
	}
	return p.step(ctx, func() error { return vfs.OS{}.Remove(path) })
}

// shrink cuts a file down to its last step, unless anybody can still read it.
func (p *trashPass) shrink(ctx context.Context, path string) error {
	f, err := vfs.OS{}.OpenFile(path, false)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }() // the file is deleted next
	size, err := f.Size()
	if err != nil || size <= shrinkStep || !isLastUse(vfs.OSFile(f)) {
		return err
	}
	for size = p.nextSize(size); size > 0 && err == nil; size = p.nextSize(size) {
		// A file system with a journal frees the blocks at the next fsync, whoever calls it.
		err = p.step(ctx, func() error { return cmp.Or(f.Truncate(size), f.Sync()) })
	}
	return err
}

// nextSize returns the size of a file after one more step.
func (p *trashPass) nextSize(size int64) int64 {
	switch {
	case p.runsFull():
		return 0
	case time.Now().After(p.overdue):
		return (size - 1) / overdueStep * overdueStep
	default:
		return (size - 1) / shrinkStep * shrinkStep
	}
}

func (p *trashPass) step(ctx context.Context, work func() error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if began := time.Now(); began.Before(p.overdue) {
		defer p.yield(ctx, began)
	}
	return work()
}
