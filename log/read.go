package log

import (
	"errors"
	"fmt"

	"balsa/log/batch"
)

// Read returns whole data batches, without internal ones. The first contains offset `from`; the
// last ends before `limit`, usually the high watermark. Together they have at most maxBytes, but
// with minOne the first batch is returned whatever its size. The result is empty if from >= limit.
// ErrOffsetOutOfRange means that from lies before FirstOffset or behind NextOffset. The reader has
// to check CRCs, see Slice.AppendVerified.
func (l *Log) Read(from, limit Offset, maxBytes int, minOne bool) (Slice, error) {
	for {
		v, err := l.view()
		if err != nil {
			return Slice{}, err
		}
		if from < v.firstOffset() || from > v.nextOffset {
			return Slice{}, fmt.Errorf("%w: %d, the log has %d to %d", ErrOffsetOutOfRange, from, v.firstOffset(), v.nextOffset)
		}
		w := window{from: from, limit: min(limit, v.nextOffset), max: int64(maxBytes), minOne: minOne, mayGather: true}
		w.next = from
		if from >= w.limit {
			return Slice{NextOffset: from}, nil
		}
		if !l.readRecent(&w) {
			if err = l.readFiles(&v, &w); errors.Is(err, errScattered) {
				err = l.readScattered(&v, &w)
			}
		}
		var s Slice
		if err == nil {
			s, err = w.open()
		}
		if err == nil || !l.changedSince(v) {
			return s, err
		}
		l.memory.release(w.taken)
	}
}

// ReadCommitted is like Read, and also returns the aborted transactions that may have records in
// the result, ordered by the offsets of their markers. Compaction and retention remove a
// transaction together with its records, so both results come from the same state of the log.
func (l *Log) ReadCommitted(from, limit Offset, maxBytes int, minOne bool) (Slice, []AbortedTxn, error) {
	for {
		v, err := l.view()
		if err != nil {
			return Slice{}, nil, err
		}
		s, err := l.Read(from, limit, maxBytes, minOne)
		if err != nil || s.Bytes == 0 {
			return s, nil, err
		}
		aborted, err := l.AbortedTxns(from, s.NextOffset)
		if err == nil && !l.changedSince(v) {
			return s, aborted, nil
		}
		s.Release()
		if err != nil {
			return Slice{}, nil, err
		}
	}
}

// readScattered reads pieces of the files that are many and small. It copies them into memory, or,
// if too little of that is free, returns only the first ones.
func (l *Log) readScattered(v *view, w *window) error {
	*w = window{from: w.from, limit: w.limit, max: w.max, minOne: w.minOne}
	w.next = w.from
	if !l.memory.reserve(gatherBytes) {
		return l.readFiles(v, w)
	}
	err := l.gather(v, w)
	l.memory.release(gatherBytes - w.bytes)
	w.memory, w.taken = l.memory, w.bytes
	return err
}

// window is a read in progress: its bounds and the batches found so far.
type window struct {
	spans
	from, limit Offset
	max         int64
	minOne      bool
	mayGather   bool // stop with errScattered at many small pieces
}

// take adds the next batch; false when the read is complete. It skips internal batches.
func (w *window) take(s *segment, h *batch.Header, pos int64) bool {
	switch {
	case h.BaseOffset >= w.limit:
		return false
	case h.IsInternal():
		return true
	case w.bytes+int64(h.Length) > w.max && (w.bytes > 0 || !w.minOne):
		return false
	case len(w.list) == maxSpans:
		return false
	}
	w.add(s, pos, int64(h.Length), h.BaseOffset)
	w.next = h.NextOffset()
	return true
}

// readRecent finds the batches in the ring of recent headers; false when it does not reach back to
// w.from.
func (l *Log) readRecent(w *window) bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	i, ok := l.ring.search(w.from)
	if !ok {
		return false
	}
	v := view{segments: l.segments}
	k := v.byIndex(i)
	for ; i < l.ring.next(); i++ {
		for k+1 < len(l.segments) && l.segments[k+1].baseIndex <= i {
			k++
		}
		s := l.ring.at(i)
		if !w.take(l.segments[k], &s.header, s.pos) {
			break
		}
	}
	return true
}

// readFiles finds the batches in the files, segment after segment.
func (l *Log) readFiles(v *view, w *window) error {
	k := v.byOffset(w.from)
	at, err := l.locateOffset(v, w.from)
	if err != nil {
		return err
	}
	from := indexEntry{
		pos: uint32(at.pos), relOffset: uint32(at.segment.rel(at.header.BaseOffset)), relIndex: uint32(at.segment.relIndex(at.index)),
	}
	for ; k < len(v.segments) && v.segments[k].base < w.limit; k++ {
		end, _, _ := v.end(k)
		before := *w
		more := false
		err := l.withIndex(v.segments[k], func(x *indexView) (err error) {
			*w = before // fn may be called again, after a rebuild of the index
			w.list = append([]span(nil), before.list...)
			more, err = w.scan(x, v.segments[k], from, end)
			return err
		})
		if err != nil || !more {
			return err
		}
		from = indexEntry{}
	}
	return nil
}

// scan takes the batches of one segment, beginning at `from`. Each internal batch has an index
// entry, so there is none between two entries. scan therefore jumps from entry to entry, and reads
// a header only where a jump begins and near the end of the read.
func (w *window) scan(x *indexView, s *segment, from indexEntry, end int64) (more bool, err error) {
	c, err := s.cursor(from, end)
	if err != nil {
		return false, err
	}
	defer c.release()
	slot, err := x.search(func(e indexEntry) bool { return e.pos <= from.pos })
	if err != nil {
		return false, err
	}
	for {
		// The batch before a jump is examined: it may be internal, or the first one, for which
		// minOne counts.
		if ok, err := c.load(); err != nil || !ok {
			return err == nil, err
		}
		if w.scattered() {
			return false, errScattered
		}
		if !w.take(s, &c.header, c.pos) {
			return false, nil
		}
		c.next()
		if slot, err = w.jump(x, s, c, slot); err != nil {
			return false, err
		}
	}
}

// jump takes all batches from the cursor to the farthest index entry within the bounds of the read,
// and moves the cursor there. It stops at internal batches. slot is the last index entry before the
// cursor; jump returns the new one.
func (w *window) jump(x *indexView, s *segment, c *cursor, slot int) (int, error) {
	start := c.pos
	var last indexEntry
	for slot+1 < x.count() {
		e, err := x.entry(slot + 1)
		if err != nil {
			return slot, err
		}
		if int64(e.pos) < start {
			slot++ // an internal batch that take skipped
			continue
		}
		offset := s.base + Offset(e.relOffset)
		if int64(e.pos) >= c.in.end || offset > w.limit || w.bytes+int64(e.pos)-start > w.max {
			break
		}
		slot, last = slot+1, e
		if e.internal {
			break
		}
	}
	if n := int64(last.pos) - start; n > 0 && len(w.list) < maxSpans {
		w.add(s, start, n, c.offset)
		w.next = s.base + Offset(last.relOffset)
		c.pos, c.offset, c.index = int64(last.pos), s.base+Offset(last.relOffset), s.baseIndex+Index(last.relIndex)
	}
	return slot, nil
}
