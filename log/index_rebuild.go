package log

import (
	"errors"
	"fmt"
	"path"

	"balsa/log/batch"
)

// withIndex calls fn with the segment's index. If the index is damaged it is rebuilt and fn called
// again.
func (l *Log) withIndex(s *segment, fn func(*indexView) error) error {
	for attempt := 0; ; attempt++ {
		v, err := s.index.view()
		version := 0
		if err == nil {
			version = v.version
			err = fn(v)
			v.release()
		}
		if !errors.Is(err, errIndexDamaged) {
			return s.data.suspectAfter(err)
		}
		if attempt == 2 {
			return corrupt(s.index.file.path, 0, "index is still damaged after it was rebuilt")
		}
		if err := l.rebuildIndex(s, version); err != nil {
			return err
		}
	}
}

// lastEntry returns the last index entry of s that satisfies before, or the start of the segment if
// none does. before must hold for a prefix of the entries.
func (l *Log) lastEntry(s *segment, before func(indexEntry) bool) (e indexEntry, err error) {
	err = l.withIndex(s, func(x *indexView) error {
		slot, err := x.search(before)
		if err == nil {
			e, err = x.at(slot)
		}
		return err
	})
	return e, err
}

// rebuildIndex makes the segment's index anew from the batch headers, unless its version has
// changed since the damage was found. Appends to the segment wait meanwhile; this happens only
// after a disk lost data.
func (l *Log) rebuildIndex(s *segment, version int) error {
	l.mu.RLock()
	x := l.config.indexer(l.epochs.at(s.baseIndex-1, l.prevEpoch), batch.NoTimestamp)
	size := s.size
	l.mu.RUnlock()

	s.index.mu.Lock()
	defer s.index.mu.Unlock()
	if s.index.version != version {
		return nil
	}
	end := int64(s.index.mark.pos) // the active segment's index covers the data up to its mark
	if !s.index.loaded || s.index.mark.sealed {
		s.index.mark.sealed = true
		end = size
	}
	entries, mark, err := s.walkEntries(&x, end)
	if err != nil {
		return fmt.Errorf("rebuild index: %w", err)
	}
	mark.sealed = s.index.mark.sealed
	if err := s.index.rewrite(append(entries, mark), l.dir); err != nil {
		return fmt.Errorf("rebuild index: %w", err)
	}
	l.noteRebuild()
	return nil
}

func (l *Log) noteRebuild() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.recovery.RebuiltIndexes++
}

// walkEntries returns the index entries of the segment's first end bytes, and the mark behind them.
func (s *segment) walkEntries(x *indexer, end int64) ([]indexEntry, indexEntry, error) {
	c, err := s.cursor(indexEntry{}, end)
	if err != nil {
		return nil, indexEntry{}, err
	}
	defer c.release()
	var entries []indexEntry
	for {
		ok, err := c.load()
		if err != nil {
			return nil, indexEntry{}, err
		}
		if !ok {
			return entries, s.markAt(c.pos, c.index, c.offset, x.maxTimestamp), nil
		}
		if e, wanted := x.add(s, &c.header, c.index, c.pos); wanted {
			entries = append(entries, e)
		}
		c.next()
	}
}

// markAt returns the mark that says that the segment is durable up to pos. next and offset are
// those of the batch that will follow.
func (s *segment) markAt(pos int64, next Index, offset Offset, maxTimestamp int64) indexEntry {
	return indexEntry{
		relOffset:    uint32(s.rel(offset)),
		relIndex:     uint32(s.relIndex(next)),
		pos:          uint32(pos),
		maxTimestamp: maxTimestamp,
		mark:         true,
	}
}

// rewrite replaces the index file by one with these entries, of which the last is the mark. The
// caller holds mu.
func (x *index) rewrite(entries []indexEntry, dir string) error {
	buf := make([]byte, len(entries)*entrySize)
	for i, e := range entries {
		e.encode(buf[i*entrySize:], x.base, i)
	}
	if err := writeAtomically(x.file.disk, x.file.path, buf); err != nil {
		return err
	}
	x.file.closeNow() // readers keep the old file open; others open the new one
	x.n, x.mark = len(entries)-1, entries[len(entries)-1]
	x.loaded, x.dirty = true, 0
	x.version++
	return x.file.disk.SyncDir(path.Clean(dir))
}
