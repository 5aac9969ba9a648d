package log

import (
	"errors"
	"fmt"
	"io"
	"syscall"

	"balsa/log/batch"
)

// Verify reads about maxBytes of the entries from an index on, or from the first one, and checks their
// offsets and CRCs. It returns the index at which to go on, and the number of bytes, which is 0 at the end.
//
// ErrCorrupt means that these entries are damaged or that the disk cannot read them. Unlike after
// ErrFailed, the rest of the log still works.
func (l *Log) Verify(from Index, maxBytes int) (next Index, bytes int, err error) {
	for {
		v, err := l.view()
		if err != nil || max(from, v.firstIndex()) >= v.nextIndex {
			return from, 0, err
		}
		from = max(from, v.firstIndex())
		k := v.byIndex(from)
		_, end, endOffset := v.end(k)
		last, bytes, err := l.verify(from, end-1, maxBytes)
		switch {
		case err == nil:
			return last + 1, bytes, nil
		case l.changedSince(v):
			continue
		case isUnreadable(err):
			err = fmt.Errorf("%w: %w", ErrCorrupt, err)
		}
		return from, 0, fmt.Errorf("%s, which ends before offset %d: %w", v.segments[k].data.path, endOffset, err)
	}
}

func (l *Log) verify(first, limit Index, maxBytes int) (last Index, bytes int, err error) {
	s, last, err := l.ReadEntries(first, limit, maxBytes)
	if err != nil {
		return 0, 0, err
	}
	defer s.Release()
	all, err := s.AppendTo(nil)
	for b, due := all, Offset(-1); len(b) > 0; {
		h, err := batch.ParseHeader(b)
		if err != nil || int(h.Length) > len(b) || due >= 0 && h.BaseOffset != due {
			return 0, 0, fmt.Errorf("%w: a batch has a damaged header", ErrCorrupt)
		}
		if !batch.Batch(b[:h.Length]).CheckCRC() {
			return 0, 0, fmt.Errorf("%w: the batch at offset %d has a wrong checksum", ErrCorrupt, h.BaseOffset)
		}
		b, due = b[h.Length:], h.NextOffset()
	}
	return last, len(all), err
}

// isUnreadable reports whether an error is due to a file, and not to a socket or a lack of descriptors.
func isUnreadable(err error) bool {
	return errors.Is(err, syscall.EIO) || errors.Is(err, syscall.EBADMSG) || errors.Is(err, syscall.EACCES) ||
		isNotExist(err) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// Suspect notes that the range could not be read, or that its receiver has found it damaged.
func (r Range) Suspect() {
	if r.h != nil {
		r.h.owner.suspect.Store(true)
	}
}

// TakeSuspect returns the entries of a segment in which a read has failed, so that the caller can verify
// them. end is the index after them, or 0 if there is no such segment.
func (l *Log) TakeSuspect() (first, end Index) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	v := view{segments: l.segments, nextIndex: l.nextIndex}
	for k, s := range v.segments {
		if s.data.suspect.CompareAndSwap(true, false) {
			_, end, _ = v.end(k)
			return s.baseIndex, end
		}
	}
	return 0, 0
}
