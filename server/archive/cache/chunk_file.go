package cache

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"balsa/internal/bytepool"
	"balsa/internal/netio"
	"balsa/log"
	"balsa/log/batch"
	"balsa/log/vfs"
	"balsa/server/archive/health"
	"balsa/server/archive/object"
)

// chunkFile holds the data batches of a chunk, so that they leave with sendfile like those of a
// log. A file is never written again, because a socket may still refer to its pages.
type chunkFile struct {
	path    string
	data    []byte // takes the place of the file if path is empty
	removed atomic.Bool
	// marks are boundaries between batches. The first is the start of the file, and the last its
	// end. Every batch begins less than markInterval behind a mark.
	marks []boundary

	mu      sync.Mutex // guards the fields below, and serialises opening
	file    vfs.File
	users   int
	written time.Time
	served  int64 // the end of the furthest range that was served
}

// boundary is a position between two batches.
type boundary struct {
	pos  int64
	next log.Offset // the offset after the batch before it; 0 at the start of the file
}

const markInterval = 16 << 10

// packChunk moves the data batches among entries to their start, and returns their boundaries.
func packChunk(entries object.Entries) *chunkFile {
	f := &chunkFile{marks: []boundary{{}}}
	var end boundary
	for h, b := range entries.All() {
		if h.IsInternal() {
			continue
		}
		if end.pos-f.marks[len(f.marks)-1].pos >= markInterval {
			f.marks = append(f.marks, end)
		}
		if &entries[end.pos] != &b[0] {
			copy(entries[end.pos:], b)
		}
		end = boundary{end.pos + int64(len(b)), h.NextOffset()}
	}
	f.marks = append(f.marks, end)
	return f
}

// chunkInMemory returns a copy of the data batches among entries. It moves them within entries.
func chunkInMemory(entries object.Entries) *chunkFile {
	f := packChunk(entries)
	f.data = bytes.Clone(entries[:f.size()])
	return f
}

// writeChunk writes the data batches among entries to a file. It moves them within entries.
func writeChunk(fs vfs.FS, path string, entries object.Entries) (*chunkFile, error) {
	f := packChunk(entries)
	f.path, f.written = path, time.Now()
	file, err := fs.OpenFile(path, true)
	if err == nil {
		_, err = file.WriteAt(entries[:f.size()], 0)
		if err = errors.Join(err, file.Close()); err != nil {
			_ = fs.Remove(path) // the first error tells more
		}
	}
	if err != nil {
		return nil, fmt.Errorf("write to the cache of the archive: %w", err)
	}
	return f, nil
}

func (f *chunkFile) size() int64 { return f.marks[len(f.marks)-1].pos }

// reader returns the batches. The file must be acquired.
func (f *chunkFile) reader() io.ReaderAt {
	if f.path == "" {
		return netio.SendFileBytes(f.data)
	}
	return f.file
}

// next returns the offset after the last batch; 0 if there is none.
func (f *chunkFile) next() log.Offset { return f.marks[len(f.marks)-1].next }

// bytesFrom returns about how many bytes follow an offset; never too few.
func (f *chunkFile) bytesFrom(o log.Offset) int64 {
	return f.size() - f.marks[f.lastMark(func(b boundary) bool { return b.next <= o })].pos
}

func (f *chunkFile) lastMark(within func(boundary) bool) int {
	return max(sort.Search(len(f.marks), func(k int) bool { return !within(f.marks[k]) })-1, 0)
}

// acquire opens the file for a reader. All readers share one descriptor.
func (f *chunkFile) acquire(fs vfs.FS) (err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.users == 0 && f.path != "" {
		if f.file, err = fs.OpenFile(f.path, false); err != nil {
			return err
		}
	}
	f.users++
	return nil
}

func (f *chunkFile) release() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.users--; f.users == 0 && f.path != "" {
		_ = f.file.Close() // it was only read
	}
}

// freshTime is how long a file counts as whole for its first reader. A replay comes sooner, so it
// pays nothing for checks.
const freshTime = 2 * time.Second

// check compares the checksums of the batches in a range, unless they have just been written.
// sendfile would pass damage on, and the store still has the right bytes. The file must be acquired.
func (f *chunkFile) check(r log.Range, buffers *bytepool.Pool) error {
	f.mu.Lock()
	fresh := r.Pos >= f.served && time.Since(f.written) < freshTime
	f.served = max(f.served, r.Pos+r.Len)
	f.mu.Unlock()
	if f.path == "" || fresh {
		return nil
	}
	data := buffers.Get(int(r.Len))
	defer buffers.Put(data)
	if n, err := r.File.ReadAt(data, r.Pos); n < len(data) {
		return fmt.Errorf("read %s: %w", f.path, errors.Join(io.ErrUnexpectedEOF, err))
	}
	for rest := data; len(rest) > 0; {
		h, err := batch.ParseHeader(rest)
		if err != nil || int(h.Length) > len(rest) || !batch.Batch(rest[:h.Length]).CheckCRC() {
			return fmt.Errorf("the cache's file %s is damaged, and is loaded again", f.path)
		}
		rest = rest[h.Length:]
	}
	return nil
}

// find returns the range with the batches between two offsets, and the offset after them. See
// log.Log.Read for the arguments. The file must be acquired.
func (f *chunkFile) find(from, limit log.Offset, maxBytes int64, minOne bool) (log.Range, log.Offset, error) {
	start, following, err := f.lastBoundary(func(b boundary) bool { return b.next <= from })
	if err != nil {
		return log.Range{}, 0, err
	}
	if minOne {
		maxBytes = max(maxBytes, following.pos-start.pos)
	}
	end, _, err := f.lastBoundary(func(b boundary) bool { return b.pos <= start.pos || b.pos-start.pos <= maxBytes && b.next <= limit })
	return log.Range{File: f.reader(), Pos: start.pos, Len: end.pos - start.pos}, max(end.next, from), err
}

// lastBoundary returns the last boundary that is within, and the one after it if there is one.
// within must hold for a prefix of the boundaries.
func (f *chunkFile) lastBoundary(within func(boundary) bool) (last, following boundary, err error) {
	k := f.lastMark(within)
	mark := f.marks[k]
	if k == len(f.marks)-1 {
		return mark, mark, nil
	}
	window := make([]byte, min(f.marks[k+1].pos-mark.pos, markInterval+batch.HeaderLen))
	if n, err := f.reader().ReadAt(window, mark.pos); n < len(window) {
		return mark, mark, fmt.Errorf("read %s: %w", f.path, errors.Join(io.ErrUnexpectedEOF, err))
	}
	for last = mark; last.pos-mark.pos < int64(len(window)); last = following {
		h, err := batch.ParseHeader(window[last.pos-mark.pos:])
		if err != nil {
			return last, last, fmt.Errorf("read %s: %w", f.path, err)
		}
		if following = (boundary{last.pos + int64(h.Length), h.NextOffset()}); !within(following) {
			break
		}
	}
	return last, following, nil
}

// lost notes that the file of an item cannot be read, so that it is loaded again. It returns err.
func (c *Cache) lost(it *item, subject string, err error) error {
	c.config.Health.Report(health.Read, subject, err)
	c.remove(it.file)
	c.mu.Lock()
	defer c.mu.Unlock()
	it.err, it.loaded = err, time.Now()
	return err
}
