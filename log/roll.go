package log

import (
	"errors"
	"fmt"
	"time"

	"balsa/log/batch"
)

// roll seals the active segment and begins a new one. The caller holds appendMu.
//
// The steps are: make the old segment's data and exact file size durable, create the new segment's
// files, write the seal, append to the new segment. Each is durable before the next, so that a
// crash does no harm and any loss is noticed. For example, a seal without a next segment means that
// files were lost.
func (l *Log) roll() error {
	if err := l.flushBuffer(); err != nil {
		return err
	}
	if l.preallocated.longerOnDisk {
		if err := l.cutPreallocated(); err != nil {
			return err
		}
	}
	if err := l.syncData(l.preallocated.longerOnDisk); err != nil {
		return err
	}
	l.preallocated.longerOnDisk = false
	old, size, config := l.activeState()
	name := segmentName{offset: l.nextOffset}
	if l.nextOffset == old.base {
		name.index = l.nextIndex // old has only internal batches, so its name is taken
	}
	next := newSegment(l.fs, l.dir, name, l.nextIndex)
	if err := next.create(); err != nil {
		return l.abandon(next, err)
	}
	if err := l.fs.SyncDir(l.dir); err != nil {
		next.retire(ErrFailed)
		return l.fail(err)
	}
	if err := old.index.flush(old.sealAt(size, next)); err != nil {
		return l.abandon(next, err)
	}
	if err := old.index.sync(l.syncer); err != nil {
		next.retire(ErrFailed)
		return l.fail(err)
	}
	l.indexer = config.indexer(l.LastEpoch(), batch.NoTimestamp)

	l.mu.Lock()
	defer l.mu.Unlock()
	l.segments = append(l.segments[:len(l.segments):len(l.segments)], next)
	old.timeKnown, next.timeKnown = true, true
	l.synced, l.journaled = 0, 0
	l.activeSince = time.Time{}
	return nil
}

// sealAt returns the seal of s: the mark that says that s ends at size and next follows.
func (s *segment) sealAt(size int64, next *segment) indexEntry {
	m := s.markAt(size, next.baseIndex, next.base, s.maxTimestamp)
	m.sealed = true
	return m
}

// abandon deletes the files of a new segment after a failed roll. If it cannot, it latches the log.
// Otherwise the next Open would find the new segment, and take the old one for corrupt if that had
// grown since.
func (l *Log) abandon(next *segment, cause error) error {
	cause = fmt.Errorf("roll: %w", cause)
	undo := next.remove()
	if undo == nil {
		undo = l.fs.SyncDir(l.dir)
	}
	if undo != nil {
		return l.fail(errors.Join(cause, undo))
	}
	return cause
}

// rollDue returns whether the active segment is older than age, so that a batch with timestamp ts
// (ms) belongs into the next one. As in Kafka the records' timestamps count, from the segment's
// first batch on, so that a replay of old data does not roll at each append. For records without
// timestamps, and if nothing is appended, it is the time since the first append. The caller holds
// appendMu.
func (l *Log) rollDue(s *segment, age time.Duration, ts int64) bool {
	if s.firstTimestamp == unknownTimestamp {
		l.findFirstTimestamp(s)
	}
	if ts > 0 && s.firstTimestamp > 0 && ts-s.firstTimestamp > age.Milliseconds() {
		return true
	}
	l.mu.RLock()
	defer l.mu.RUnlock()
	return !l.activeSince.IsZero() && l.now().Sub(l.activeSince) > age
}

// unknownTimestamp means that segment.firstTimestamp was not looked up yet.
const unknownTimestamp = 0

// findFirstTimestamp looks up the timestamp of the segment's first data batch.
func (l *Log) findFirstTimestamp(s *segment) {
	s.firstTimestamp = batch.NoTimestamp
	v, err := l.view()
	if err != nil {
		return
	}
	if at, err := l.locateOffset(&v, s.base); err == nil {
		s.firstTimestamp = firstTimestampOf(&at.header)
	}
}

// firstTimestampOf returns the timestamp of a segment's first data batch.
func firstTimestampOf(h *batch.Header) int64 {
	if h.MaxTimestamp == unknownTimestamp {
		return batch.NoTimestamp
	}
	return h.MaxTimestamp
}

// RollDrained rolls the active segment if all its records lie below start and it has at least
// `least` bytes, so that TrimPrefix can delete it. It returns whether it did.
func (l *Log) RollDrained(start Offset, least int64) (bool, error) {
	l.appendMu.Lock()
	defer l.appendMu.Unlock()
	if err := l.usable(); err != nil {
		return false, err
	}
	if _, size, _ := l.activeState(); l.nextOffset > start || size < least {
		return false, nil
	}
	return true, l.roll()
}
