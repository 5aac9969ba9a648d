package cache

import (
	"errors"
	"path"
	"strconv"
	"syscall"
	"time"

	"balsa/log/vfs"
	"balsa/server/archive/object"
)

const (
	// chunkMemory bounds the chunks that are kept in memory while the disk has no room. With less
	// room than this the cache has no files.
	chunkMemory = 16 << 20
	// refusedPause is how long no file is written after the disk had no space for one. The free
	// space does not show a quota.
	refusedPause = time.Minute
)

// errNoRoom ends a load whose chunks were meant for the disk. No reader gets it.
var errNoRoom = errors.New("the disk has no room for the cache of the archive")

// DiskBytes returns the size of the cache's files.
func (c *Cache) DiskBytes() int64 { return c.onDisk.Load() }

// Fit limits the files to half of the room that the disk would have without them. free is the room
// that it has now, in bytes; negative: the disk is too full already. The files beyond the limit are
// deleted when Fit returns, except those that are being sent. A later call deletes these.
func (c *Cache) Fit(free int64) {
	c.fitting.Lock()
	defer c.fitting.Unlock()
	room, memory := free/2+c.onDisk.Load()/2, min(c.config.Bytes, chunkMemory)
	inUse := func(it *item) bool { return it.loaded.IsZero() || it.readers > 0 }
	var dropped []*chunkFile

	c.mu.Lock()
	now := time.Now()
	c.inMemory = free < 0 || room < memory || now.Sub(c.refused) < refusedPause
	c.chunks.limit = min(c.config.Bytes, room)
	if c.inMemory {
		c.chunks.limit = memory
		dropped = c.chunks.shrink(0, func(it *item) bool { return inUse(it) || it.file == nil || it.file.path == "" })
	}
	dropped = append(dropped, c.chunks.shrink(c.chunks.limit, func(it *item) bool { return it.needed(now) })...)
	c.mu.Unlock()

	c.remove(dropped...)
}

// write writes a chunk to a new file. The error is errNoRoom if the disk has filled up since the
// chunk was asked for.
func (c *Cache) write(entries object.Entries) (*chunkFile, error) {
	c.mu.Lock()
	inMemory := c.inMemory
	c.mu.Unlock()
	if inMemory {
		return nil, errNoRoom
	}
	_ = c.config.FS.MkdirAll(c.config.Dir) // an operator may have deleted it; the write reports a failure
	f, err := writeChunk(c.config.FS, path.Join(c.config.Dir, strconv.FormatUint(c.files.Add(1), 10)), entries)
	if errors.Is(err, vfs.ErrNoSpace) || errors.Is(err, syscall.EDQUOT) {
		c.mu.Lock()
		c.refused = time.Now()
		c.mu.Unlock()
		c.Fit(-1)
		return nil, errNoRoom
	}
	if err == nil {
		c.onDisk.Add(f.size())
	}
	return f, err
}

// remove deletes the files of chunks, each at most once.
func (c *Cache) remove(files ...*chunkFile) {
	for _, f := range files {
		if f.path != "" && !f.removed.Swap(true) {
			_ = c.config.FS.Remove(f.path) // if that fails, the file stays until the next start
			c.onDisk.Add(-f.size())
		}
	}
}
