package bytepool

import "sync"

// Growing lends buffers to callers that append, and do not know the length beforehand. The zero value
// is ready. Safe for concurrent use.
type Growing struct{ pool sync.Pool }

// Get returns an empty buffer. The caller stores the result of its appends in it.
func (g *Growing) Get() *[]byte {
	if b, ok := g.pool.Get().(*[]byte); ok {
		return b
	}
	return new([]byte)
}

// Put returns a buffer to the pool. The caller must not use it any more.
func (g *Growing) Put(b *[]byte) {
	if cap(*b) <= 1<<maxShift {
		*b = (*b)[:0]
		g.pool.Put(b)
	}
}
