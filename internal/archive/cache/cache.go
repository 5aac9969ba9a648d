// Package cache reads archived segments for consumers. A read never waits for the store: it starts
// to load the chunk, and the reader is told when to ask again. Chunks are loaded ahead of readers
// and kept in files, whose total size has a limit.
package cache

import (
	"container/list"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"balsa/internal/archive/catalog"
	"balsa/internal/archive/health"
	"balsa/internal/archive/object"
	"balsa/internal/archive/store"
	"balsa/internal/bytepool"
	"balsa/log/vfs"
)

// ErrLoading means that the records are on their way from the store. Request.Loaded will be called.
var ErrLoading = errors.New("the records are being read from the archive")

// Config configures a Cache. All fields are required.
type Config struct {
	Store  store.Store
	FS     vfs.FS
	Dir    string // for the files; New empties it
	Bytes  int64  // of the files together; one chunk may exceed it
	Health *health.Board
}

const (
	// loadConcurrency bounds the requests to the store, and with them the buffers.
	loadConcurrency = 16
	// tableMemory bounds the memory for the tables of segments.
	tableMemory = 16 << 20
	// failurePause is how long readers get the error of a load, before it is tried again.
	failurePause = time.Second
	// unreadPatience is how long a loaded item is kept for the reader that has asked for it.
	unreadPatience = 5 * time.Second
	// busyPause is when a reader tries again that found no room.
	busyPause = 50 * time.Millisecond
)

// Cache is the cache of one node. It is safe for concurrent use.
type Cache struct {
	config  Config
	life    context.Context //nolint:containedctx // loads outlive the reads that start them
	end     context.CancelFunc
	loads   sync.WaitGroup
	slots   chan struct{}
	buffers bytepool.Pool

	mu     sync.Mutex // guards the fields below and all items; never held during I/O
	tables shelf
	chunks shelf
	files  uint64 // numbers the files
	// turnedAway has the partitions whose readers found no room; nil while no timer runs for them.
	turnedAway map[catalog.Folder]func()
}

// New returns an empty cache. Its files need not survive a restart, so none of them is fsynced.
func New(c Config) (*Cache, error) {
	if err := errors.Join(c.FS.RemoveAll(c.Dir), c.FS.MkdirAll(c.Dir)); err != nil {
		return nil, fmt.Errorf("prepare the cache of the archive: %w", err)
	}
	cache := &Cache{
		config: c, slots: make(chan struct{}, loadConcurrency),
		tables: shelf{limit: tableMemory, items: map[key]*item{}}, chunks: shelf{limit: c.Bytes, items: map[key]*item{}},
	}
	cache.life, cache.end = context.WithCancel(context.Background())
	return cache, nil
}

// Close ends all loads and deletes the files.
func (c *Cache) Close() error {
	c.mu.Lock()
	c.end()
	c.mu.Unlock()
	c.loads.Wait()
	return c.config.FS.RemoveAll(c.config.Dir)
}

// Size returns the bytes of the files, including chunks that are still loading.
func (c *Cache) Size() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.chunks.bytes
}

// key identifies a chunk of a segment, or its table.
type key struct {
	folder catalog.Folder
	object catalog.Object
	chunk  int
}

// item is a table or a chunk.
type item struct {
	key     key
	bytes   int64
	place   *list.Element
	loaded  time.Time // zero while it loads
	err     error
	notify  func() // of the reader that waits; nil: it was loaded ahead
	read    bool   // a reader has got it
	readers int    // that use its file now

	table *object.SegmentTable
	file  *chunkFile
	ahead int // how many chunks a reader of this one loads ahead
}

// shelf holds items up to a limit, and drops the least recently used ones.
type shelf struct {
	limit, bytes int64
	unread       int64 // the bytes of items that no reader has got yet
	items        map[key]*item
	order        list.List // of *item, the next to drop first
}

func (s *shelf) use(it *item) {
	if !it.read {
		it.read, s.unread = true, s.unread-it.bytes
	}
	s.order.MoveToBack(it.place)
}

func (s *shelf) drop(it *item) {
	s.use(it)
	s.order.Remove(it.place)
	delete(s.items, it.key)
	s.bytes -= it.bytes
}

// add adds an item if it can make room. It also returns the files of the items that it has dropped.
func (s *shelf) add(it *item, now time.Time) (dropped []*chunkFile, ok bool) {
	for e := s.order.Front(); e != nil && s.bytes+it.bytes > s.limit; {
		old, _ := e.Value.(*item)
		if e = e.Next(); old.needed(now) {
			continue
		}
		if s.drop(old); old.file != nil {
			dropped = append(dropped, old.file)
		}
	}
	if s.bytes > 0 && s.bytes+it.bytes > s.limit {
		return dropped, false
	}
	it.place, s.items[it.key] = s.order.PushBack(it), it
	s.bytes, s.unread = s.bytes+it.bytes, s.unread+it.bytes
	return dropped, true
}

// needed reports whether the item must stay. Many readers could otherwise drop each other's chunks
// before any of them is read.
func (it *item) needed(now time.Time) bool {
	return it.loaded.IsZero() || it.readers > 0 || it.notify != nil && !it.read && it.err == nil && now.Sub(it.loaded) < unreadPatience
}

// want is the wish for an item.
type want struct {
	shelf   *shelf
	item    item   // to add if it is missing
	subject string // for health.Board
	// load returns the table or the file.
	load func(context.Context) (*object.SegmentTable, *chunkFile, error)
}

// get returns a loaded item, or else starts to load it. notify is nil for a read ahead. Errors are
// ErrLoading and those of the last load. The caller holds c.mu.
func (c *Cache) get(w *want, notify func()) (*item, error) {
	now := time.Now()
	it := w.shelf.items[w.item.key]
	if it != nil && it.err != nil && now.Sub(it.loaded) >= failurePause {
		w.shelf.drop(it)
		it = nil
	}
	if it == nil {
		if it = c.start(w, now); it == nil {
			c.tellLater(w.item.key.folder, notify)
			return nil, ErrLoading
		}
	}
	if !it.loaded.IsZero() {
		return it, it.err
	}
	if notify != nil {
		it.notify = notify
	}
	return nil, ErrLoading
}

// tellLater makes the readers of a partition try again after busyPause. All share one timer,
// because each call wakes all readers of its partition. The caller holds c.mu.
func (c *Cache) tellLater(partition catalog.Folder, notify func()) {
	if notify == nil {
		return
	}
	if c.turnedAway == nil {
		c.turnedAway = map[catalog.Folder]func(){}
		time.AfterFunc(busyPause, func() {
			c.mu.Lock()
			all := c.turnedAway
			c.turnedAway = nil
			c.mu.Unlock()
			for _, notify := range all {
				notify()
			}
		})
	}
	c.turnedAway[partition] = notify
}

// start adds an item and loads it. It returns nil if there is no room. The caller holds c.mu.
func (c *Cache) start(w *want, now time.Time) *item {
	if c.life.Err() != nil {
		return nil
	}
	it := new(w.item)
	dropped, ok := w.shelf.add(it, now)
	if !ok && len(dropped) == 0 {
		return nil
	}
	load, subject := w.load, w.subject
	c.loads.Go(func() {
		for _, f := range dropped {
			_ = c.config.FS.Remove(f.path) // if that fails, the file stays until the next start
		}
		if ok {
			c.load(it, subject, load)
		}
	})
	if !ok {
		return nil
	}
	return it
}

func (c *Cache) load(it *item, subject string, load func(context.Context) (*object.SegmentTable, *chunkFile, error)) {
	var table *object.SegmentTable
	var file *chunkFile
	err := c.withSlot(c.life, subject, func() (err error) {
		table, file, err = load(c.life)
		return err
	})
	c.mu.Lock()
	it.table, it.file, it.err, it.loaded = table, file, err, time.Now()
	notify := it.notify
	c.mu.Unlock()
	if notify != nil {
		notify()
	}
}

// slowRead is the time after which a read counts as a problem, even if it succeeds later.
const slowRead = 5 * time.Second

var errSlow = fmt.Errorf("the store takes more than %v for a read", slowRead)

// withSlot runs a request to the store when it has its turn, and reports the outcome.
func (c *Cache) withSlot(ctx context.Context, subject string, request func() error) error {
	slow := time.AfterFunc(slowRead, func() { c.config.Health.Report(health.Read, subject, errSlow) })
	var err error
	select {
	case c.slots <- struct{}{}:
		err = request()
		<-c.slots
	case <-ctx.Done():
		err = ctx.Err()
	}
	if inTime := slow.Stop(); inTime || err != nil {
		c.config.Health.Report(health.Read, subject, err)
	}
	return err
}
