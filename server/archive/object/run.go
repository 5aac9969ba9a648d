package object

import (
	"encoding/binary"
	"fmt"

	"balsa/log"
	"balsa/log/batch"
)

// Source is a chunk in the files of a log.
type Source struct {
	Chunk
	slice log.Slice
}

// Run is a sequence of chunks that follow each other. It keeps its files open until Release, even
// if the log deletes them.
type Run []Source

// Collect returns the committed entries from first to last, or the first of them that have
// maxBytes. It reads only indexes and headers.
func Collect(l *log.Log, first, last log.Index, maxBytes int64) (Run, error) {
	var run Run
	for bytes := int64(0); first <= last && bytes < maxBytes; {
		slice, end, err := l.ReadEntries(first, last, ChunkBytes)
		if err != nil {
			run.Release()
			return nil, err
		}
		run = append(run, Source{Chunk{First: first, Last: end, Next: slice.NextOffset, Bytes: int32(slice.Bytes)}, slice})
		first, bytes = end+1, bytes+slice.Bytes
	}
	return run, nil
}

// Size returns the bytes of the chunks in an object.
func (r Run) Size() (bytes int64) {
	for i := range r {
		bytes += r[i].Size()
	}
	return bytes
}

// Release releases the files.
func (r Run) Release() {
	for i := range r {
		r[i].slice.Release()
	}
}

// Part returns the chunk as a part of an object. It checks the checksum of each batch when it is
// read, so that damage on this disk does not get into the archive. It passes the headers to seen,
// which may be nil.
func (s *Source) Part(seen func(*batch.Header)) Part {
	return Part{Size: s.Size(), Append: func(b []byte) ([]byte, error) {
		b, err := s.slice.AppendVerified(b)
		if err != nil {
			return nil, err
		}
		if err := s.checkHeaders(b, seen); err != nil {
			return nil, fmt.Errorf("%w: %v", log.ErrCorrupt, err) //nolint:errorlint // the damage is not the store's
		}
		return binary.BigEndian.AppendUint32(b, s.checksum(b)), nil
	}}
}
