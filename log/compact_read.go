package log

import (
	"context"

	"balsa/log/batch"
)

// compactChunk is how many bytes compaction reads and writes at once.
const compactChunk = 512 << 10

// batchReader reads the batches of a sealed segment one after another. It checks their CRCs,
// because a damaged batch must not be rewritten with a new, correct CRC.
type batchReader struct {
	c   *compaction
	ctx context.Context
	h   *handle
	in  readAhead

	pos    int64 // of the current batch
	index  Index
	header batch.Header
	raw    batch.Batch // valid until the next call of next

	nextPos    int64
	nextIndex  Index
	nextOffset Offset
}

// newReader returns a reader of the segment. The caller releases it.
func (c *compaction) newReader(ctx context.Context, s *segment) (*batchReader, error) {
	h, err := s.data.acquire()
	if err != nil {
		return nil, err
	}
	in := readAhead{f: h, path: s.data.path, end: s.size}
	return &batchReader{c: c, ctx: ctx, h: h, in: in, nextIndex: s.baseIndex, nextOffset: s.base}, nil
}

func (r *batchReader) release() { r.h.release() }

// next moves to the next batch; false at the end.
func (r *batchReader) next() (_ bool, err error) {
	defer func() { err = r.h.owner.suspectAfter(err) }()
	r.pos, r.index = r.nextPos, r.nextIndex
	if r.pos == r.in.end {
		return false, nil
	}
	b, err := r.bytes(batch.HeaderLen)
	if err != nil {
		return false, err
	}
	h, err := r.in.header(b, r.pos, r.nextOffset)
	if err != nil {
		return false, err
	}
	if b, err = r.bytes(int(h.Length)); err != nil {
		return false, err
	}
	r.raw = b
	if !r.raw.CheckCRC() {
		return false, corrupt(r.in.path, r.pos, "CRC is %08x, field says %08x", batch.Checksum(r.raw), h.CRC)
	}
	r.header = h
	r.nextPos, r.nextIndex, r.nextOffset = r.pos+int64(h.Length), r.index+Index(h.Entries()), h.NextOffset()
	return true, nil
}

// bytes returns the n bytes from pos on.
func (r *batchReader) bytes(n int) ([]byte, error) {
	before := r.in.read
	b, err := r.in.bytes(r.pos, n, compactChunk)
	read := int(r.in.read - before)
	if err != nil || read == 0 {
		return b, err
	}
	r.c.done.BytesRead += int64(read)
	return b, r.c.throttle(r.ctx, read)
}
