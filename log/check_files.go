package log

import (
	"fmt"
	"path"
	"slices"
)

// CheckFiles returns ErrCorrupt if a segment's file was deleted while the log is open. Appends to such a
// file succeed, but are lost. If only the oldest files are missing, the log still works, so they only
// become suspects (TakeSuspect). It checks nothing while the log replaces or deletes files itself.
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
			return fmt.Errorf("%w: %s was deleted", ErrCorrupt, s.data.path)
		}
	}
	for _, s := range segments[:first] {
		s.data.closeNow()
		s.data.suspect.Store(true)
	}
	return nil
}
