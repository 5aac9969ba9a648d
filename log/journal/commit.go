package journal

import (
	"fmt"
	"path"
	"runtime"
	"time"

	"balsa/log/vfs"
)

const (
	firstAhead = 64 << 10
	// mostAhead is the most zeros that are written behind a block, in bytes.
	mostAhead = 1 << 20
	// aheadPiece is the most zeros in one write, in bytes. Linux caches the bytes of one write as one
	// folio. Each later block in it makes the whole folio dirty, and each fsync has to walk through it.
	aheadPiece = 8 << 10
	// pageSize is the unit in which a file system writes, in bytes.
	pageSize = 4 << 10
)

// zeros fills the space that is written ahead. It is never written to.
var zeros [aheadPiece]byte

// file is one of the journal's files. It is used again and again, so that most blocks change neither
// its size nor the blocks of the disk that it has.
type file struct {
	vfs.File
	path   string
	number uint64 // of this use
	first  uint64 // its first block
	size   int64  // how much of it was written
}

// writeAhead fills the file with zeros from one position up to its new size.
func (f *file) writeAhead(from, size int64) error {
	for from < size {
		n := min(aheadPiece-from%aheadPiece, size-from)
		if _, err := f.WriteAt(zeros[:n], from); err != nil {
			return err
		}
		from += n
	}
	f.size = size
	return nil
}

// commit writes blocks until nothing waits. Each makes everything durable that was handed over
// during the fsync of the one before it.
func (j *Journal) commit() {
	for {
		runtime.Gosched() // on a busy node, logs that are ready to run add their bytes first
		j.awaitRoom()
		j.io.Lock()
		j.mu.Lock()
		if len(j.waiting) == 0 {
			j.committing = false
			j.mu.Unlock()
			j.io.Unlock()
			return
		}
		b, waiting := j.queue, j.waiting
		j.queue, j.waiting = j.otherQueue[:headerSize], j.otherWait[:0]
		flushed, err := j.flushed, j.failure
		j.mu.Unlock()
		if err == nil {
			err = j.write(b, flushed)
		}
		j.io.Unlock()
		if err != nil {
			waiting = append(waiting, j.fail(err)...)
		}
		for _, done := range waiting {
			done(err)
		}
		clear(waiting)
		j.mu.Lock()
		j.otherQueue, j.otherWait = b, waiting
		j.mu.Unlock()
	}
}

// fail makes the journal refuse bytes, and returns the callbacks of the next block. That block must
// not be written: bytes before those in it are missing. The caller does not hold mu.
func (j *Journal) fail(err error) []func(error) {
	j.config.Logger.Warn("the journal cannot be written to; until it can, each partition fsyncs its own file", "err", err)
	j.mu.Lock()
	defer j.mu.Unlock()
	j.failure = err
	waiting := j.waiting
	j.queue, j.waiting = j.queue[:headerSize], nil
	j.wakeFlusher()
	return waiting
}

// write writes and fsyncs the block in b. Files up to the number flushed are not needed any more.
// The caller holds io.
func (j *Journal) write(b []byte, flushed uint64) error {
	length := roundUp(int64(len(b)), sectorSize)
	if err := j.makeRoom(length); err != nil {
		return err
	}
	// A block fills its last page, so that the next fsync does not write that page again. Small blocks do not,
	// because the journal would hold little but zeros.
	if filled := min(roundUp(j.end+length, pageSize), j.config.FileBytes) - j.end; filled <= length+length/4 {
		length = filled
	}
	f := j.used[len(j.used)-1]
	j.block++
	if j.end == 0 {
		f.first = j.block
	}
	free := 0
	for free < len(j.used)-1 && j.used[free].number <= flushed {
		free++
	}
	k := block{number: j.block, needed: j.used[free].first}
	k.seal(b, j.id)
	if _, err := f.WritevAt([][]byte{b, zeros[:length-int64(len(b))]}, j.end); err != nil {
		return err
	}
	end := j.end + length
	if end > f.size {
		if err := f.writeAhead(end, min(end+min(max(end, firstAhead), mostAhead), j.config.FileBytes)); err != nil {
			return err
		}
	}
	began := time.Now()
	err := f.Sync()
	j.syncs.Observe(time.Since(began))
	if err != nil {
		return err
	}
	j.end = end
	if free > 0 {
		// Only now is it durable that their blocks are not needed, so they may be overwritten.
		j.spare = append(j.spare, j.used[:free]...)
		j.used = j.used[free:]
		j.mu.Lock()
		j.oldest = j.used[0].number
		j.mu.Unlock()
	}
	return nil
}

func roundUp(n, unit int64) int64 { return (n + unit - 1) / unit * unit }

// makeRoom begins the next file if the last one has no room for a block of length bytes.
func (j *Journal) makeRoom(length int64) error {
	if len(j.used) > 0 && j.end+length <= j.config.FileBytes {
		return nil
	}
	most := j.resize()
	var f *file
	switch n := len(j.spare); {
	case len(j.used) >= most:
		return errFull
	case n > 0:
		f, j.spare = j.spare[n-1], j.spare[:n-1]
	default:
		var err error
		if f, err = j.create(); err != nil {
			return err
		}
	}
	j.used, j.end = append(j.used[:len(j.used):len(j.used)], f), 0
	j.mu.Lock()
	defer j.mu.Unlock()
	j.current++
	f.number = j.current
	if len(j.used) > j.window {
		j.wakeFlusher()
	}
	return nil
}

// create creates a file. It is named after the next block, so no two files get the same name.
func (j *Journal) create() (*file, error) {
	fs := j.config.FS
	if len(j.used) == 0 {
		if err := fs.MkdirAll(j.dir); err != nil {
			return nil, err
		}
		if err := fs.SyncDir(j.config.Root); err != nil {
			return nil, err
		}
	}
	name := path.Join(j.dir, fmt.Sprintf("%016x-%d", j.id, j.block+1))
	f, err := fs.OpenFile(name, true)
	if err != nil {
		return nil, err
	}
	if err := fs.SyncDir(j.dir); err != nil {
		_ = f.Close()
		return nil, err
	}
	return &file{File: f, path: name}, nil
}
