package bytepool

import "testing"

// The pool keeps only the first byte of a buffer, so it must never lend more than it was given.
// Under -race the runtime checks that each buffer lies within one allocation.
func TestBuffersHaveTheCapacityOfTheirClass(t *testing.T) {
	var p Pool
	const least = 1 << minShift
	for _, c := range []struct{ length, capacity int }{
		{0, least}, {least, least}, {least + 1, 2 * least}, {1 << maxShift, 1 << maxShift}, {1<<maxShift + 1, 1<<maxShift + 1},
	} {
		for range 3 {
			p.Put(nil)
			short := make([]byte, c.capacity-1)
			p.Put(short)
			b := p.Get(c.length)
			if len(b) != c.length || cap(b) != c.capacity || c.length > 0 && &b[0] == &short[0] {
				t.Fatalf("%+v: length %d, capacity %d, or a buffer that is too short", c, len(b), cap(b))
			}
			p.Put(b[:0])
		}
	}
}
