package cache

import (
	"context"
	"time"

	"balsa/log"
	"balsa/server/archive/object"
	"balsa/server/partition/catalog"
	"balsa/server/partition/replica"
)

// cursor is a chunk in a partition's archive.
type cursor struct {
	segments []catalog.Segment // from the chunk's segment on
	table    *object.SegmentTable
	chunk    int
	ahead    int // the reader's window: how many chunks are loaded ahead of it
}

// Read implements replica.Archive.
func (c *Cache) Read(r replica.Request) (replica.Result, error) {
	first, items, err := c.pin(&r)
	if err != nil || len(items) == 0 {
		return replica.Result{Beyond: err == nil}, err
	}
	slice, err := c.slice(&r, items)
	if err != nil || slice.Bytes == 0 {
		return replica.Result{Slice: slice}, err
	}
	return replica.Result{Slice: slice, Aborted: first.AbortedIn(r.From, slice.NextOffset)}, nil
}

// pin returns the loaded chunks for a request, and the table of their segment. It counts the caller
// among their readers, and loads ahead.
func (c *Cache) pin(r *replica.Request) (*object.SegmentTable, []*item, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	at := cursor{segments: r.Catalog.From(r.From), ahead: 1}
	var items []*item
	var bytes int64
	for ; len(items) == 0; at.chunk++ {
		if more, err := c.advance(r, &at, r.Loaded); !more {
			return nil, nil, err
		}
		it, err := c.get(c.wantChunks(r, at, 1, at.ahead), r.Loaded)
		if err != nil {
			return nil, nil, err
		}
		if c.take(it, &at); it.file.next() > r.From { // else it has only internal entries from there on
			items, bytes = append(items, it), it.file.bytesFrom(r.From)
		}
	}
	// A missing chunk is left to loadAhead, which lets the reader's window grow.
	for ; at.chunk < len(at.table.Chunks) && bytes < int64(r.MaxBytes); at.chunk++ {
		it := c.chunks.items[at.key(r.Folder)]
		if it == nil || it.loaded.IsZero() || it.err != nil {
			break
		}
		if c.take(it, &at); it.file.next() > r.From {
			items, bytes = append(items, it), bytes+it.file.bytesFrom(r.From)
		}
	}
	for _, it := range items {
		it.readers++
	}
	c.loadAhead(r, at)
	return at.table, items, nil
}

// take notes that a reader has reached a chunk. The caller holds c.mu.
func (c *Cache) take(chunk *item, at *cursor) {
	c.chunks.use(chunk)
	at.ahead = max(at.ahead, chunk.ahead)
}

// advance makes at a chunk that exists, which may be in a later segment. It returns false at the
// end of the archive, and if the segment's table is not loaded. The caller holds c.mu.
func (c *Cache) advance(r *replica.Request, at *cursor, notify func()) (bool, error) {
	for at.table == nil || at.chunk >= len(at.table.Chunks) {
		if at.table != nil {
			at.segments, at.table = at.segments[1:], nil
		}
		if len(at.segments) == 0 {
			return false, nil
		}
		it, err := c.get(c.wantTable(&r.Partition, &at.segments[0], at.ahead), notify)
		if err != nil {
			return false, err
		}
		c.tables.use(it)
		if at.table, at.chunk = it.table, it.table.Find(r.From); at.chunk == 0 && notify != nil {
			// A replay that enters the segment keeps its window. Tables stay for long, so a later
			// reader must not get it.
			at.ahead, it.ahead = max(at.ahead, it.ahead), 0
		}
	}
	return true, nil
}

func (at *cursor) key(folder catalog.Folder) key {
	return key{folder, at.segments[0].Object, at.chunk}
}

func (c *Cache) stored(p *replica.Partition, s *catalog.Segment) object.Stored {
	return object.Stored{Store: c.config.Store, Folder: p.Folder, Segment: s}
}

func (c *Cache) wantTable(p *replica.Partition, s *catalog.Segment, ahead int) *want {
	const overhead, growth = 512, 8 // a table takes more bytes in memory than in the store
	stored := c.stored(p, s)
	return &want{
		lru: &c.tables, subject: p.Name,
		items: []item{{key: key{folder: p.Folder, object: s.Object}, bytes: overhead + growth*int64(s.TableBytes), ahead: ahead}},
		load: func(ctx context.Context, _ int, loaded func(content)) error {
			table, err := stored.Table(ctx)
			if err == nil {
				loaded(content{table: table})
			}
			return err
		},
	}
}

// wantChunks wants a chunk. Its request may load up to count chunks of the segment. The caller
// holds c.mu.
func (c *Cache) wantChunks(r *replica.Request, at cursor, count, ahead int) *want {
	const leastFile = 64 << 10 // bounds the number of files
	stored, chunks := c.stored(&r.Partition, &at.segments[0]), at.table.Chunks[at.chunk:]
	items := make([]item, min(count, len(chunks)))
	for i := range items {
		items[i] = item{key: at.key(r.Folder), bytes: max(chunks[i].Size(), leastFile), ahead: ahead}
		at.chunk++
	}
	inMemory := c.inMemory // decided now, because the lru's present limit admits the chunks
	return &want{
		lru: &c.chunks, subject: r.Name, items: items,
		load: func(ctx context.Context, n int, loaded func(content)) error {
			return c.download(ctx, stored, chunks[:n], inMemory, loaded)
		},
	}
}

// download writes each chunk to a file, or copies it to memory.
func (c *Cache) download(
	ctx context.Context, stored object.Stored, chunks []object.SegmentChunk, inMemory bool, loaded func(content),
) error {
	var largest int64
	for i := range chunks {
		largest = max(largest, chunks[i].Size())
	}
	buffer := c.buffers.Get(int(largest))
	defer c.buffers.Put(buffer)
	return stored.Read(ctx, chunks, buffer, func(_ *object.Chunk, entries object.Entries) error {
		if inMemory {
			loaded(content{file: chunkInMemory(entries)})
			return nil
		}
		defer c.config.Budget.Yield(ctx, time.Now())
		file, err := c.write(entries)
		if err == nil {
			loaded(content{file: file})
		}
		return err
	})
}

// slice returns the ranges of pinned chunks that a request reads. Its release unpins them.
func (c *Cache) slice(r *replica.Request, items []*item) (log.Slice, error) {
	var ranges []log.Range
	var opened []*chunkFile
	release := func() {
		for _, f := range opened {
			f.release()
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, it := range items {
			it.readers--
		}
	}
	next, left := r.From, int64(r.MaxBytes)
	for _, it := range items {
		if err := it.file.acquire(c.config.FS); err != nil {
			release()
			return log.Slice{}, c.lost(it, r.Name, err)
		}
		opened = append(opened, it.file)
		found, end, err := it.file.find(next, r.Limit, left, r.MinOne && len(ranges) == 0)
		if err == nil && found.Len > 0 {
			err = it.file.check(found, &c.buffers)
		}
		if err != nil {
			release()
			return log.Slice{}, c.lost(it, r.Name, err)
		}
		if found.Len > 0 {
			ranges, next, left = append(ranges, found), end, left-found.Len
		}
		if end < it.file.next() {
			break
		}
	}
	return log.SliceOf(ranges, next, release), nil
}
