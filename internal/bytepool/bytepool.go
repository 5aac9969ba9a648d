// Package bytepool reuses large byte slices whose lifetime is known, which saves garbage collection
// on the hot path.
package bytepool

import (
	"math/bits"
	"sync"
	"unsafe"
)

const (
	minShift = 12 // 4 KiB
	maxShift = 22 // 4 MiB: larger buffers are rare, and keeping them would waste memory
)

// Pool lends buffers in power-of-two classes from 4 KiB to 4 MiB. The zero value is ready. Safe for
// concurrent use.
type Pool struct {
	// classes hold the first byte of each buffer. A slice would need an allocation for each Put.
	classes [maxShift - minShift + 1]sync.Pool
}

// Get returns a buffer of length n with undefined contents.
func (p *Pool) Get(n int) []byte {
	c := class(n)
	if c >= len(p.classes) {
		return make([]byte, n)
	}
	if first, ok := p.classes[c].Get().(*byte); ok {
		return unsafe.Slice(first, 1<<(c+minShift))[:n]
	}
	return make([]byte, n, 1<<(c+minShift))
}

// Put returns a buffer to the pool. The caller must not use it any more.
func (p *Pool) Put(b []byte) {
	c := class(cap(b))
	if c >= len(p.classes) || cap(b) != 1<<(c+minShift) {
		return
	}
	p.classes[c].Put(unsafe.SliceData(b))
}

func class(n int) int {
	if n <= 1<<minShift {
		return 0
	}
	return bits.Len(uint(n-1)) - minShift
}
