package bytepool

import "sync"

// Growing lends buffers to callers that append, and do not know the length beforehand. The zero value
// is ready. Safe for concurrent use.
type Growing struct {
	scratch sync.Pool // of *[]byte; each grows to the longest content that it has had
	fitted  Pool
}

// Fill returns the bytes that write appends to an empty buffer. It copies them to a buffer that fits:
// otherwise each short request that waits long could hold megabytes.
func (g *Growing) Fill(write func([]byte) []byte) []byte {
	scratch, ok := g.scratch.Get().(*[]byte)
	if !ok {
		scratch = new([]byte)
	}
	written := write((*scratch)[:0])
	if cap(written) > 1<<maxShift {
		return written
	}
	b := g.fitted.Get(len(written))
	copy(b, written)
	*scratch = written
	g.scratch.Put(scratch)
	return b
}

// Put returns a result of Fill to the pool. The caller must not use it any more.
func (g *Growing) Put(b []byte) { g.fitted.Put(b) }
