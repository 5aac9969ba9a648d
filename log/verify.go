package log

import (
	"errors"
	"fmt"
	"io"
	"syscall"

	"balsa/internal/diskerr"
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
	if err == nil {
		_, _, err = s.check(all)
	}
	return last, len(all), err
}

// AppendVerified is AppendTo for readers that use the records, or give them a new checksum. At a
// damaged batch it returns ErrCorrupt, and the segment becomes a suspect (TakeSuspect).
func (s *Slice) AppendVerified(dst []byte) ([]byte, error) {
	out, _, err := s.appendChecked(dst)
	if err != nil {
		return dst, err
	}
	return out, nil
}

// AppendIntact is AppendVerified, but fails only if the first batch is damaged. Otherwise it ends
// before a damaged batch, and lowers Bytes and NextOffset. The slice cannot be read again then.
func (s *Slice) AppendIntact(dst []byte) ([]byte, error) {
	out, next, err := s.appendChecked(dst)
	if err != nil && len(out) > len(dst) {
		s.Bytes, s.NextOffset, err = int64(len(out)-len(dst)), next, nil
	}
	return out, err
}

// appendChecked appends the batches before the first damaged one, and returns the offset after them.
func (s *Slice) appendChecked(dst []byte) (_ []byte, next Offset, _ error) {
	out, err := s.AppendTo(dst)
	if err != nil {
		return dst, 0, err
	}
	intact, next, err := s.check(out[len(dst):])
	if err != nil {
		s.suspectFrom(int64(intact))
	}
	return out[:len(dst)+intact], next, err
}

// check returns the number of the slice's bytes that come before the first damaged batch, and the
// offset after them. No CRC covers a base offset, so it compares those with the log's.
func (s *Slice) check(all []byte) (intact int, next Offset, _ error) {
	ranges, rangeAt, due := s.Ranges, 0, unknownOffset
	for intact < len(all) {
		for ; len(ranges) > 0 && rangeAt <= intact; rangeAt, ranges = rangeAt+int(ranges[0].Len), ranges[1:] {
			if ranges[0].located && rangeAt == intact {
				due = ranges[0].first
			}
		}
		b := all[intact:]
		h, err := batch.ParseHeader(b)
		if err != nil || int(h.Length) > len(b) || due != unknownOffset && h.BaseOffset != due {
			return intact, next, fmt.Errorf("%w: a batch has a damaged header", ErrCorrupt)
		}
		if !batch.Batch(b[:h.Length]).CheckCRC() {
			return intact, next, fmt.Errorf(
				"%w: the batch at offset %d has a wrong checksum, and ends before offset %d",
				ErrCorrupt, h.BaseOffset, h.NextOffset())
		}
		if intact, next = intact+int(h.Length), h.NextOffset(); s.adjacent {
			due = next
		}
	}
	return intact, next, nil
}

// suspectFrom calls Suspect for the segment that has a byte of the slice.
func (s *Slice) suspectFrom(at int64) {
	for _, r := range s.Ranges {
		if at -= r.Len; at < 0 && r.h != nil { // only the last range of a file has its handle
			r.Suspect()
			return
		}
	}
}

// isUnreadable reports whether an error is due to a file, and not to a socket or a lack of descriptors.
func isUnreadable(err error) bool {
	return diskerr.IsUnreadable(err) || errors.Is(err, syscall.EACCES) ||
		isNotExist(err) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// suspectAfter makes the file a suspect if err says that it is damaged or unreadable. It returns err.
func (f *lazyFile) suspectAfter(err error) error {
	if err != nil && (errors.Is(err, ErrCorrupt) || isUnreadable(err)) {
		f.suspect.Store(true)
	}
	return err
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
