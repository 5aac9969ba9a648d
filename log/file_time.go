package log

import (
	"time"

	"balsa/log/vfs"
)

// earliestFileTime is the oldest modification time that is believed. Tarballs and images that keep
// no times unpack files with one of 1970 or 1980, and so does a machine whose clock is not set.
var earliestFileTime = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// clockSlack is how far a file's time may lie in the future.
const clockSlack = time.Minute

// lastWritten returns when the segment's file was last written. Retention goes by it if records
// have no timestamps. A time that cannot be right is set to now, in the file system too, so that
// the segment expires retention.ms from now. ok is false if the file system has no times.
func (l *Log) lastWritten(s *segment, now time.Time) (t time.Time, ok bool) {
	t, err := l.fs.ModTime(s.data.path)
	if err != nil {
		return t, false
	}
	if t.Before(earliestFileTime) || t.Sub(now) > clockSlack {
		t = now
		err = l.fs.SetModTime(s.data.path, now)
	}
	return t, err == nil
}

// untimed returns whether the active segment has records, but none with a timestamp, so that
// retention goes by its file's time. The caller holds appendMu.
func (l *Log) untimed(s *segment) bool { return s.maxTimestamp < 0 && l.nextOffset > s.base }

// keepTime runs change, which changes the file but no records, and restores the file's time if
// needed is set. Retention would keep the records for longer otherwise.
func (f *lazyFile) keepTime(needed bool, change func() error) error {
	if !needed {
		return change()
	}
	was, unknown := f.disk.ModTime(f.path)
	if err := change(); err != nil || unknown != nil {
		return err
	}
	_ = f.disk.SetModTime(f.path, was) // if it fails the segment expires later
	return nil
}

// inheritTime gives next, which replaces the segments old, the latest of their files' times.
// Otherwise each compaction would renew the time, and records without timestamps would never
// expire.
func inheritTime(fs vfs.FS, old []*segment, next *segment) {
	var newest time.Time
	for _, s := range old {
		t, err := fs.ModTime(s.data.path)
		if err != nil {
			return
		}
		if t.After(newest) {
			newest = t
		}
	}
	_ = fs.SetModTime(next.data.path, newest) // if it fails the segment expires later
}
