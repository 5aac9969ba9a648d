// Package cache reads archived segments for consumers. A read never waits for the store: it starts
// to load the chunk, and the reader is told when to ask again. Chunks are loaded ahead of readers
// and kept in files, whose total size has a limit. The files give way to the logs when the disk
// fills up, and a few chunks are then kept in memory.
package cache

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"balsa/internal/bytepool"
	"balsa/internal/memory"
	"balsa/internal/throttle"
	"balsa/log/vfs"
	"balsa/server/archive/health"
	"balsa/server/partition/catalog"
	"balsa/server/platform/store"
)

// Config configures a Cache. All fields but Budget are required.
type Config struct {
	Store  store.Store
	FS     vfs.FS
	Dir    string // for the files; New empties it
	Bytes  int64  // of the files together; one chunk may exceed it
	Health *health.Board
	Budget *throttle.Disk // makes the writes of the files yield to appends
}

const (
	// loadConcurrency bounds the requests to the store, and with them the buffers.
	loadConcurrency = 16
	// failurePause is how long readers get the error of a load, before it is tried again.
	failurePause = time.Second
	// unreadTimeout is how long a loaded item is kept for the reader that has asked for it.
	unreadTimeout = 5 * time.Second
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
	files   atomic.Uint64 // numbers the files
	onDisk  atomic.Int64  // bytes of the files that exist
	fitting sync.Mutex    // serialises Fit, so that no call returns while another still removes files

	mu     sync.Mutex // guards the fields below and all items; never held during I/O
	tables lru
	chunks lru
	// inMemory is set while the disk has no room for chunks.
	inMemory bool
	refused  time.Time // when the disk last had no space for a file
	// waitingForRoom has the partitions whose readers found no room; nil while no timer runs for
	// them.
	waitingForRoom map[catalog.Folder]func()
}

// New returns an empty cache. Its files need not survive a restart, so none of them is fsynced.
func New(c Config) (*Cache, error) {
	if err := errors.Join(c.FS.RemoveAll(c.Dir), c.FS.MkdirAll(c.Dir)); err != nil {
		return nil, fmt.Errorf("prepare the cache of the archive: %w", err)
	}
	cache := &Cache{
		config: c, slots: make(chan struct{}, loadConcurrency),
		tables: lru{limit: memory.ArchiveTables.Bytes(), items: map[key]*item{}},
		chunks: lru{limit: c.Bytes, items: map[key]*item{}},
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

// Size returns the bytes of the chunks, including those that are still loading.
func (c *Cache) Size() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.chunks.bytes
}
