package log

import (
	"fmt"
	"io"
	"slices"

	"balsa/internal/netio"
	"balsa/log/vfs"
)

// Slice is a run of batches in segment files, ready to be sent. It keeps the files open until
// Release, even if the log deletes them or is closed. Entries that TruncateSuffix removed must not
// be read any more; they were never committed.
type Slice struct {
	Ranges     []Range
	Bytes      int64
	NextOffset Offset // the offset after the last data batch; the offset asked for when the slice is empty

	memory *Memory // the limit from which the copied bytes were taken
	taken  int64

	adjacent bool // each batch begins at the offset after the last one, unless it begins a located range

	released func() // called by Release; may be nil
}

// InMemory returns a slice of b. b must not change until released is called, which may be nil.
func InMemory(b []byte, released func()) Slice {
	n := int64(len(b))
	return Slice{Bytes: n, Ranges: []Range{{File: netio.SendFileBytes(b), Len: n}}, released: released}
}

// SliceOf returns a slice of ranges outside a log. next is the offset after their last batch. The
// files must stay open until released is called.
func SliceOf(ranges []Range, next Offset, released func()) Slice {
	s := Slice{Ranges: ranges, NextOffset: next, released: released}
	for _, r := range ranges {
		s.Bytes += r.Len
	}
	return s
}

// Range is a byte range of an open file or of memory.
type Range struct {
	File     io.ReaderAt
	Pos, Len int64

	h       *handle
	first   Offset // of the batch at Pos, if the range is located
	located bool
}

// Send writes n bytes of the range to w, beginning at its byte `at`. It uses sendfile if the file
// and w allow that. Ranges of one file may be sent concurrently. io.ErrUnexpectedEOF means that the
// file is shorter than the range.
func (r Range) Send(w io.Writer, at, n int64) error {
	src := r.File
	if f := vfs.OSFile(src); f != nil {
		src = f
	}
	if _, err := netio.SendFile(w, src, r.Pos+at, n); err != nil {
		if isUnreadable(err) {
			r.Suspect()
		}
		return fmt.Errorf("send segment from byte %d: %w", r.Pos+at, err)
	}
	return nil
}

// Send writes the whole slice to w; see Range.Send.
func (s *Slice) Send(w io.Writer) error {
	for _, r := range s.Ranges {
		if err := r.Send(w, 0, r.Len); err != nil {
			return err
		}
	}
	return nil
}

// Release releases files and memory. Call it once. The zero Slice may be released too.
func (s *Slice) Release() {
	for i := range s.Ranges {
		if h := s.Ranges[i].h; h != nil {
			h.release()
		}
	}
	s.Ranges = nil
	s.memory.release(s.taken)
	s.taken = 0
	if s.released != nil {
		s.released()
		s.released = nil
	}
}

// AppendTo appends the slice's bytes to dst, for cases without sendfile: TLS, small answers, tests.
// After an error it returns dst unchanged.
func (s *Slice) AppendTo(dst []byte) ([]byte, error) {
	out := slices.Grow(dst, int(s.Bytes))
	for _, r := range s.Ranges {
		at := len(out)
		out = out[:at+int(r.Len)]
		if n, err := r.File.ReadAt(out[at:], r.Pos); n < int(r.Len) {
			r.Suspect()
			return dst, fmt.Errorf("read segment at byte %d: %w", r.Pos, err)
		}
	}
	return out, nil
}

// span is a byte range of a segment, or bytes in memory.
type span struct {
	segment  *segment // nil when the bytes are in data
	pos, len int64
	data     []byte
	first    Offset // of the batch at pos, or unknownOffset; only in a segment
}

const unknownOffset Offset = -1

// spans collects the byte ranges of a slice. Adjacent ones are joined.
type spans struct {
	list  []span
	bytes int64
	next  Offset
	last  Index

	gathered bool // the only span has batches from many places

	memory *Memory // see Slice
	taken  int64
}

func (s *spans) add(seg *segment, pos, n int64, first Offset) {
	if n == 0 {
		return
	}
	s.bytes += n
	if k := len(s.list) - 1; k >= 0 && s.list[k].segment == seg && s.list[k].pos+s.list[k].len == pos {
		s.list[k].len += n
		return
	}
	s.list = append(s.list, span{segment: seg, pos: pos, len: n, first: first})
}

// maxSpans limits the ranges of one read. Internal batches split a read into several.
const maxSpans = 512

// open opens the files and returns the slice.
func (s *spans) open() (Slice, error) {
	out := Slice{Bytes: s.bytes, NextOffset: s.next, Ranges: make([]Range, 0, len(s.list)), memory: s.memory, taken: s.taken}
	out.adjacent = !s.gathered
	for _, sp := range s.list {
		if sp.segment == nil {
			out.Ranges = append(out.Ranges, Range{File: netio.SendFileBytes(sp.data), Len: sp.len})
			continue
		}
		h, err := sp.segment.data.acquire()
		if err != nil {
			out.Release()
			return Slice{}, err
		}
		// Only the bytes in the file can leave by sendfile. The last range releases the handle.
		buffered := min(h.buffer.before(sp.pos+sp.len), sp.len)
		written, head := sp.len-buffered, len(out.Ranges)
		if written > 0 {
			out.Ranges = append(out.Ranges, Range{File: h.File, Pos: sp.pos, Len: written})
		}
		if buffered > 0 {
			out.Ranges = append(out.Ranges, Range{File: h, Pos: sp.pos + written, Len: buffered})
		}
		out.Ranges[head].first, out.Ranges[head].located = sp.first, sp.first != unknownOffset
		out.Ranges[len(out.Ranges)-1].h = h
	}
	return out, nil
}
