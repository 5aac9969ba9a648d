// Package object is the format of the objects in an archive. An object consists of chunks, which
// are runs of a log's entries, and of a table that describes them. Each has a checksum, so a range
// of an object can be checked by itself. FORMAT.md in the folder above has the bytes.
package object

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"iter"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/log/batch"
	"balsa/server/platform/store"
)

const (
	// ChunkBytes is the largest size of a chunk with more than one entry. It is the least that a
	// consumer's read from the store costs.
	ChunkBytes = 1 << 20
	// MaxBytes is the size of the entries after which an object takes no further chunk. So one PUT
	// stores an object, and there are no multipart uploads to clean up.
	MaxBytes = 64 << 20

	checksumLen = 4
)

// Chunk describes a run of whole entries, with the bytes that they have in the log.
type Chunk struct {
	First, Last log.Index
	Next        log.Offset // the offset after entry Last
	Bytes       int32      // of the entries
}

// Fields implements wire.Message.
func (c *Chunk) Fields(f *wire.Fields) {
	wire.Uint(f, &c.First)
	wire.Uint(f, &c.Last)
	wire.Int(f, &c.Next)
	if wire.Int(f, &c.Bytes); c.Bytes < batch.HeaderLen && f.Reading() {
		f.Fail(fmt.Errorf("chunk of %d bytes", c.Bytes))
	}
}

func (c *Chunk) chunk() *Chunk { return c }

// Size returns the bytes of the chunk in an object: its entries and their checksum.
func (c *Chunk) Size() int64 { return int64(c.Bytes) + checksumLen }

// Check returns the entries in the stored bytes of the chunk. The error is store.ErrDamaged.
func (c *Chunk) Check(stored []byte) (Entries, error) {
	entries := stored[:c.Bytes]
	if got, want := c.checksum(entries), binary.BigEndian.Uint32(stored[c.Bytes:]); got != want {
		return nil, fmt.Errorf("%w: entries %d to %d have checksum %08x, want %08x", store.ErrDamaged, c.First, c.Last, got, want)
	}
	return entries, c.checkHeaders(entries, nil)
}

// checksum begins with the chunk's index, so that the bytes of another chunk do not pass.
func (c *Chunk) checksum(entries []byte) uint32 {
	return crc32.Update(uint32(c.First), crc32.MakeTable(crc32.Castagnoli), entries)
}

// checkHeaders checks that entries are the whole batches that c describes. It passes each header to
// seen, which may be nil.
func (c *Chunk) checkHeaders(entries []byte, seen func(*batch.Header)) error {
	var h batch.Header
	index := c.First
	for len(entries) > 0 {
		var err error
		if h, err = batch.ParseHeader(entries); err != nil || int(h.Length) > len(entries) {
			return fmt.Errorf("%w: entry %d is no valid batch", store.ErrDamaged, index)
		}
		if seen != nil {
			seen(&h)
		}
		entries, index = entries[h.Length:], index+log.Index(h.Entries())
	}
	if index != c.Last+1 || h.NextOffset() != c.Next {
		return fmt.Errorf("%w: a chunk ends with entry %d before offset %d, want %d and %d",
			store.ErrDamaged, index-1, h.NextOffset(), c.Last, c.Next)
	}
	return nil
}

// Entries are whole batches that have passed Chunk.Check.
type Entries []byte

// All iterates over the batches, including internal ones.
func (e Entries) All() iter.Seq2[batch.Header, batch.Batch] {
	return func(yield func(batch.Header, batch.Batch) bool) {
		for rest := batch.Batch(e); len(rest) > 0; {
			h := rest.Header()
			if !yield(h, rest[:h.Length]) {
				return
			}
			rest = rest[h.Length:]
		}
	}
}
