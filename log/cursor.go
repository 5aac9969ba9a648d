package log

import (
	"sync"

	"balsa/log/batch"
)

// cursorBuffer is how much a cursor reads at once while batches are small.
const cursorBuffer = 4096

var cursorBuffers = sync.Pool{New: func() any { return new([cursorBuffer]byte) }}

// cursor reads the batch headers of a segment one after another. It checks that offsets follow each
// other and batches end within the segment, but no CRCs.
type cursor struct {
	h      *handle
	pos    int64
	index  Index  // of the batch at pos
	offset Offset // of the batch at pos
	header batch.Header

	in     readAhead
	buffer *[cursorBuffer]byte
}

// cursor returns a cursor that starts at an index entry. end is where the segment ends. The caller
// releases the cursor.
func (s *segment) cursor(e indexEntry, end int64) (*cursor, error) {
	h, err := s.data.acquire()
	if err != nil {
		return nil, err
	}
	buffer := cursorBuffers.Get().(*[cursorBuffer]byte)
	return &cursor{
		h: h, buffer: buffer, in: readAhead{f: h, path: s.data.path, end: end, buf: buffer[:]},
		pos: int64(e.pos), index: s.baseIndex + Index(e.relIndex), offset: s.base + Offset(e.relOffset),
	}, nil
}

func (c *cursor) release() {
	c.h.release()
	cursorBuffers.Put(c.buffer)
	c.h, c.buffer, c.in = nil, nil, readAhead{}
}

// load reads the header of the batch at pos. It returns false at the end of the segment.
func (c *cursor) load() (bool, error) {
	if c.pos >= c.in.end {
		return false, nil
	}
	chunk := cursorBuffer
	if c.header.Length > cursorBuffer/2 {
		chunk = batch.HeaderLen // large batches: read headers only
	}
	var h batch.Header
	b, err := c.in.bytes(c.pos, batch.HeaderLen, chunk)
	if err == nil {
		h, err = c.in.header(b, c.pos, c.offset)
	}
	if err != nil {
		c.h.owner.suspect.Store(true)
		return false, err
	}
	c.header = h
	return true, nil
}

// lastIndex returns the index of the last entry of the batch at pos.
func (c *cursor) lastIndex() Index { return c.index + Index(c.header.Entries()) - 1 }

// next moves to the next batch. It needs the header that load read.
func (c *cursor) next() {
	c.pos += int64(c.header.Length)
	c.offset = c.header.NextOffset()
	c.index += Index(c.header.Entries())
}
