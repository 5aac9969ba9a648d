package object

import (
	"io"
	"slices"
)

// Scanner reads the chunks of an object one after another.
type Scanner struct {
	Body io.Reader
	// Buffer is used for chunks that fit. It may be nil.
	Buffer []byte
}

// Next reads and checks the next chunk. The entries are valid until the next call.
func (s *Scanner) Next(c *Chunk) (Entries, error) {
	s.Buffer = s.Buffer[:0]
	// The buffer grows with the bytes that come, not with the size that the table claims.
	for missing := int(c.Size()); missing > 0; {
		at, n := len(s.Buffer), min(missing, 2*ChunkBytes)
		s.Buffer = slices.Grow(s.Buffer, n)[:at+n]
		if err := ReadFull(s.Body, s.Buffer[at:]); err != nil {
			return nil, err
		}
		missing -= n
	}
	return c.Check(s.Buffer)
}
