package object

import (
	"context"
	"fmt"
	"sort"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/log/batch"
	"balsa/server/partition/catalog"
	"balsa/server/platform/store"
)

// SegmentTable describes the object of a catalog.Segment. It follows the chunks, because their
// timestamps are known only when they have been read.
type SegmentTable struct {
	Chunks []SegmentChunk
	// Aborted are the aborted transactions that may have records in the segment, ordered by their
	// markers. The markers may be in later segments.
	Aborted []log.AbortedTxn
}

// SegmentChunk is a chunk of a segment.
type SegmentChunk struct {
	Chunk
	MaxTimestamp int64 // batch.NoTimestamp if no record has one
	Pos          int64 // in the object; not stored
}

const segmentVersion = 1

// Fields implements wire.Message.
func (t *SegmentTable) Fields(f *wire.Fields) {
	const leastChunk, leastAborted = 12, 3
	f.Version(segmentVersion)
	var pos int64
	wire.List(f, &t.Chunks, leastChunk, func(c *SegmentChunk) {
		c.Chunk.Fields(f)
		wire.Fixed64(f, &c.MaxTimestamp) // so that the table's size does not depend on it
		c.Pos, pos = pos, pos+c.Size()
	})
	wire.ListOrNil(f, &t.Aborted, leastAborted, func(a *log.AbortedTxn) {
		wire.Int(f, &a.ProducerID)
		wire.Int(f, &a.First)
		wire.Int(f, &a.Last)
	})
}

// Find returns the number of the first chunk with offsets from o on.
func (t *SegmentTable) Find(o log.Offset) int {
	return sort.Search(len(t.Chunks), func(k int) bool { return t.Chunks[k].Next > o })
}

// AbortedIn returns the aborted transactions that may have records between two offsets.
func (t *SegmentTable) AbortedIn(from, to log.Offset) (found []log.AbortedTxn) {
	for _, a := range t.Aborted[sort.Search(len(t.Aborted), func(k int) bool { return t.Aborted[k].Last >= from }):] {
		if a.First < to {
			found = append(found, a)
		}
	}
	return found
}

// Upload is a segment on its way to the store.
type Upload struct {
	Folder  catalog.Folder
	Object  catalog.Object
	Run     Run
	Aborted []log.AbortedTxn
}

// Put stores the segment. It returns its description, without the time of the upload, and the
// epochs of its entries.
func (u *Upload) Put(ctx context.Context, s store.Store) (catalog.Segment, []catalog.EpochStart, error) {
	segment := catalog.Segment{Object: u.Object, Next: u.Run[len(u.Run)-1].Next, MaxTimestamp: batch.NoTimestamp, Bytes: u.Run.Size()}
	table := SegmentTable{Chunks: make([]SegmentChunk, len(u.Run)), Aborted: u.Aborted}
	var epochs []catalog.EpochStart
	parts := make([]Part, 0, len(u.Run)+1)
	for i := range u.Run {
		chunk := &table.Chunks[i]
		chunk.Chunk, chunk.MaxTimestamp = u.Run[i].Chunk, batch.NoTimestamp
		parts = append(parts, u.Run[i].Part(func(h *batch.Header) {
			chunk.MaxTimestamp = max(chunk.MaxTimestamp, h.MaxTimestamp) // internal batches have none
			segment.MaxTimestamp = max(segment.MaxTimestamp, h.MaxTimestamp)
			if len(epochs) == 0 || epochs[len(epochs)-1].Epoch != h.Epoch {
				epochs = append(epochs, catalog.EpochStart{Epoch: h.Epoch, Offset: h.BaseOffset})
			}
		}))
	}
	segment.TableBytes = uint32(len(AppendTable(nil, &table)))
	parts = append(parts, Part{Size: int64(segment.TableBytes), Append: func(b []byte) ([]byte, error) {
		b = AppendTable(b, &table)
		segment.Checksum = tableChecksum(b[tableHeaderLen:])
		return b, nil
	}})
	err := Put(ctx, s, u.Folder.Path(u.Object), parts)
	return segment, epochs, err
}

// Stored is a segment in a store.
type Stored struct {
	Store   store.Store
	Folder  catalog.Folder
	Segment *catalog.Segment
}

// Path returns the name of the segment's object.
func (s Stored) Path() string { return s.Folder.Path(s.Segment.Object) }

// Table reads the segment's table, and compares its checksum with the catalog's.
func (s Stored) Table(ctx context.Context) (*SegmentTable, error) {
	body, _, err := s.Store.Get(ctx, s.Path(), s.Segment.Bytes, int64(s.Segment.TableBytes))
	if err != nil {
		return nil, err
	}
	defer func() { _ = body.Close() }()
	table := new(SegmentTable)
	checksum, _, err := ReadTable(body, table)
	if err == nil && checksum != s.Segment.Checksum {
		err = fmt.Errorf("%w: its table has checksum %08x, the partition's list says %08x", store.ErrDamaged, checksum, s.Segment.Checksum)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", s.Path(), err)
	}
	return table, nil
}

// Read reads chunks that follow each other with one request, and passes each to visit as it
// arrives. The entries are valid until visit returns. buffer may be nil.
func (s Stored) Read(ctx context.Context, chunks []SegmentChunk, buffer []byte, visit func(*Chunk, Entries) error) error {
	if len(chunks) == 0 {
		return nil
	}
	first, last := &chunks[0], &chunks[len(chunks)-1]
	body, _, err := s.Store.Get(ctx, s.Path(), first.Pos, last.Pos+last.Size()-first.Pos)
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }()
	return Scan(&Scanner{Body: body, Buffer: buffer}, s.Path(), chunks, visit)
}
