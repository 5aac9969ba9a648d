package log

import (
	"errors"
	"sync"
	"sync/atomic"

	"balsa/log/batch"
)

// Compaction leaves gaps between the batches, so a read of a compacted log would consist of many
// small pieces. Finding them, and sending each with a system call of its own, costs more than
// copying them. Such a read is gathered instead: its part of the file is read in large chunks, and
// the data batches are copied into memory.

const (
	// A read that has more than gatherPieces pieces is gathered if they have gatherPiece bytes or
	// less on average.
	gatherPieces = 16
	gatherPiece  = 16 << 10
	// gatherBytes limits the memory of one read, unless its first batch is larger.
	gatherBytes = 1 << 20
	// gatherChunk is how much is read from a file at once.
	gatherChunk = 128 << 10
)

var gatherChunks = sync.Pool{New: func() any { return new([gatherChunk]byte) }}

// Memory limits the memory of all gathered reads of the logs that share it, until their slices are
// released. Safe for concurrent use. A nil Memory sets no limit.
type Memory struct{ free atomic.Int64 }

// NewMemory returns a Memory with a limit of so many bytes.
func NewMemory(bytes int64) *Memory {
	m := &Memory{}
	m.free.Store(bytes)
	return m
}

// reserve takes n bytes from the limit; false when fewer are free.
func (m *Memory) reserve(n int64) bool {
	if m == nil {
		return true
	}
	if m.free.Add(-n) < 0 {
		m.free.Add(n)
		return false
	}
	return true
}

func (m *Memory) release(n int64) {
	if m != nil {
		m.free.Add(n)
	}
}

// errScattered means that a read has many small pieces and should be gathered.
var errScattered = errors.New("many small pieces")

// scattered returns whether the read should be gathered, judged by the pieces found so far.
func (w *window) scattered() bool {
	n := int64(len(w.list))
	return w.mayGather && n > gatherPieces && w.bytes <= n*gatherPiece
}

// gather reads the batches of w into memory.
func (l *Log) gather(v *view, w *window) error {
	at, err := l.locateOffset(v, w.from)
	if err != nil {
		return err
	}
	out := make([]byte, 0, min(w.max, gatherBytes))
	pos, offset := at.pos, at.header.BaseOffset
	for k := v.byOffset(w.from); k < len(v.segments) && v.segments[k].base < w.limit; k++ {
		end, _, _ := v.end(k)
		f := gatherer{pos: pos, offset: offset}
		var more bool
		if out, more, err = f.run(v.segments[k], end, w, out); err != nil {
			return v.segments[k].data.suspectAfter(err)
		}
		if !more {
			break
		}
		pos, offset = 0, f.offset
	}
	n := int64(len(out))
	w.bytes, w.list, w.gathered = n, []span{{data: out, len: n}}, true
	return nil
}

// gatherer copies the data batches of a segment.
type gatherer struct {
	pos    int64
	offset Offset // of the batch at pos
	in     readAhead
}

// run appends the data batches of s, which ends at end, to out; false when the read is complete.
func (f *gatherer) run(s *segment, end int64, w *window, out []byte) ([]byte, bool, error) {
	h, err := s.data.acquire()
	if err != nil {
		return out, false, err
	}
	defer h.release()
	chunk := gatherChunks.Get().(*[gatherChunk]byte)
	defer gatherChunks.Put(chunk)
	f.in = readAhead{f: h, path: s.data.path, end: end, buf: chunk[:]}
	for f.pos < end {
		head, err := f.in.bytes(f.pos, batch.HeaderLen, gatherChunk)
		if err != nil {
			return out, false, err
		}
		b, err := f.in.header(head, f.pos, f.offset)
		if err != nil {
			return out, false, err
		}
		switch {
		case b.BaseOffset >= w.limit:
			return out, false, nil
		case b.IsInternal():
		case len(out) > 0 && len(out)+int(b.Length) > cap(out):
			return out, false, nil
		default:
			if len(out) == 0 && int(b.Length) > cap(out) {
				out = make([]byte, 0, b.Length) // within the read's limit: with a larger first batch it would not have many pieces
			}
			if out, err = f.copy(out, int(b.Length)); err != nil {
				return out, false, err
			}
			if !batch.Batch(out[len(out)-int(b.Length):]).CheckCRC() {
				s.data.suspect.Store(true) // the reader cannot do that: the copy names no segment
			}
			w.next = b.NextOffset()
		}
		f.pos, f.offset = f.pos+int64(b.Length), b.NextOffset()
	}
	return out, true, nil
}

// copy appends the n bytes at pos to out, which has the capacity.
func (f *gatherer) copy(out []byte, n int) ([]byte, error) {
	buffered := f.in.buf[f.pos-f.in.from : min(f.pos-f.in.from+int64(n), int64(f.in.have))]
	at := len(out)
	out = append(out, buffered...)[:at+n]
	if len(buffered) == n {
		return out, nil
	}
	return out, f.in.readInto(out[at+len(buffered):], f.pos+int64(len(buffered)))
}
