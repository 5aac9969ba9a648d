package object

import (
	"fmt"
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

// described is a pointer to a Chunk or a SegmentChunk.
type described[C any] interface {
	*C
	chunk() *Chunk
}

// Scan reads chunks that follow each other, and passes each to visit as it arrives. The entries are
// valid until visit returns. path names the object in errors.
func Scan[C any, P described[C]](s *Scanner, path string, chunks []C, visit func(*Chunk, Entries) error) error {
	for i := range chunks {
		c := P(&chunks[i]).chunk()
		entries, err := s.Next(c)
		if err != nil {
			return fmt.Errorf("read %s: %w", path, err)
		}
		if err := visit(c, entries); err != nil {
			return err
		}
	}
	return nil
}
