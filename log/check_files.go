package log

import (
	"fmt"
	"os"
	"path"
	"slices"

	"balsa/internal/diskerr"
	"balsa/log/vfs"
)

// CheckFiles returns ErrCorrupt if a segment's file was deleted or replaced while the log is open. Appends
// to such a file succeed, but are lost, so the log fails. If only the oldest files are missing, they
// only become suspects (TakeSuspect). It also returns ErrCorrupt if the files that were missing at Open are
// back, so that the caller opens the log again. It checks nothing while the log replaces or deletes files.
func (l *Log) CheckFiles() error {
	if !l.adminMu.TryLock() {
		return nil
	}
	defer l.adminMu.Unlock()
	l.mu.RLock()
	segments, usable := l.segments, !l.closed && l.failed == nil
	l.mu.RUnlock()
	if !usable {
		return nil
	}
	names, err := l.fs.ReadDir(l.dir)
	if diskerr.IsCorrupt(err) {
		return fmt.Errorf("%w: list %s: %w", ErrCorrupt, l.dir, err)
	}
	if err != nil && !isNotExist(err) {
		return fmt.Errorf("list %s: %w", l.dir, err)
	}
	exists := func(s *segment) bool {
		_, found := slices.BinarySearch(names, path.Base(s.data.path))
		return found
	}
	first := slices.IndexFunc(segments, exists)
	for _, s := range segments[max(first, 0):] {
		if !exists(s) {
			return l.lose(s, "deleted")
		}
	}
	if active := segments[len(segments)-1]; active.data.replaced() {
		return l.lose(active, "replaced by another file")
	}
	if back := l.absent.lastBefore(segments[0]); back != "" && slices.Contains(names, back) {
		return fmt.Errorf("%w: %s was missing, and is back", ErrCorrupt, path.Join(l.dir, back))
	}
	for _, s := range segments[:first] {
		s.data.closeNow()
		s.data.suspect.Store(true)
	}
	return nil
}

// lose makes the log fail. So it writes nothing more to a directory that may have other files now, and the
// journal keeps its bytes for those.
func (l *Log) lose(s *segment, how string) error {
	err := fmt.Errorf("%w: %s was %s", ErrCorrupt, s.data.path, how)
	_ = l.flushBuffer() // the file may only have been moved
	_ = l.fail(err)
	return err
}

// replaced reports whether the file is open, and its path leads to another one.
func (f *lazyFile) replaced() bool {
	h := f.acquireIfOpen()
	if h == nil {
		return false
	}
	defer h.release()
	file := vfs.OSFile(h.File)
	if file == nil {
		return false
	}
	open, err := file.Stat()
	named, errNamed := os.Stat(f.path) // only the operating system's files have an identity
	return err == nil && errNamed == nil && !os.SameFile(open, named)
}
