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
)

// zeros fills the space that is written ahead. It is never written to.
var zeros [firstAhead]byte

// file is one of the journal's files. It is used again and again, so that most blocks change neither
// its size nor the blocks of the disk that it has.
type file struct {
	vfs.File
	number uint64 // of this use
	first  uint64 // its first block
	size   int64  // how much of it was written
}

// commit writes blocks until nothing waits. Each makes everything durable that was handed over
// during the fsync of the one before it.
func (j *Journal) commit() {
	for {
		runtime.Gosched() // on a busy node, those that are ready to run add their bytes first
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
		settled, err := j.settled, j.failure
		j.mu.Unlock()
		if err == nil {
			err = j.write(b, settled)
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

// awaitRoom waits while the journal is nearly full, until the logs have fsynced the bytes in its
// oldest file. It must not wait until it is full: only a further block can say that a file is free.
// If each log fsynced its own appends instead, a disk that is too slow would get even more work.
func (j *Journal) awaitRoom() {
	j.mu.Lock()
	if !j.nearlyFull() || j.waited == j.current || len(j.waiting) == 0 || j.failure != nil {
		j.mu.Unlock()
		return
	}
	j.waited = j.current
	if j.freed == nil {
		j.freed = make(chan struct{})
	}
	freed := j.freed
	j.mu.Unlock()
	j.wakeKeeper()
	patience := time.NewTimer(fullPatience)
	defer patience.Stop()
	select {
	case <-freed:
	case <-patience.C:
	case <-j.stop:
	}
}

// nearlyFull reports whether the journal writes to its last file, and needs all others. The caller
// holds mu.
func (j *Journal) nearlyFull() bool {
	return j.settled < j.oldest && j.current+1-j.oldest >= uint64(j.most)
}

// resize fits the journal to the number of logs that it covers, and returns how many files it may
// use. The caller holds io.
func (j *Journal) resize() int {
	roomy := j.config.Roomy != nil && j.config.Roomy()
	j.mu.Lock()
	defer j.mu.Unlock()
	j.most = max(j.config.Files, len(j.used)+len(j.spare))
	if roomy {
		j.most = roomyFactor * j.config.Files
	}
	var logs int64
	for _, w := range j.writers {
		if w.latest >= j.oldest {
			logs++
		}
	}
	j.window = min(max(int(logs*bytesPerLog/j.config.FileBytes), j.config.Files/2), j.most/2)
	return j.most
}

// fail makes the journal refuse bytes, and returns who waits for the next block. That must not be
// written: bytes before those in it are missing. The caller does not hold mu.
func (j *Journal) fail(err error) []func(error) {
	j.config.Logger.Warn("the journal cannot be written to; until it can, each partition fsyncs its own file", "err", err)
	j.mu.Lock()
	defer j.mu.Unlock()
	j.failure = err
	waiting := j.waiting
	j.queue, j.waiting = j.queue[:headerSize], nil
	j.wakeKeeper()
	return waiting
}

// write writes and fsyncs the block in b. Files up to the number settled are not needed any more.
// The caller holds io.
func (j *Journal) write(b []byte, settled uint64) error {
	length := (int64(len(b)) + sectorSize - 1) / sectorSize * sectorSize
	if err := j.makeRoom(length); err != nil {
		return err
	}
	f := j.used[len(j.used)-1]
	j.block++
	if j.end == 0 {
		f.first = j.block
	}
	free := 0
	for free < len(j.used)-1 && j.used[free].number <= settled {
		free++
	}
	k := block{number: j.block, needed: j.used[free].first}
	k.seal(b, j.id)
	bufs := [][]byte{b, zeros[:length-int64(len(b))]}
	end := j.end + length
	if end > f.size {
		f.size = min(end+min(max(end, firstAhead), mostAhead), j.config.FileBytes)
		for ahead := f.size - end; ahead > 0; ahead -= firstAhead {
			bufs = append(bufs, zeros[:min(ahead, firstAhead)])
		}
	}
	if _, err := f.WritevAt(bufs, j.end); err != nil {
		return err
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

// makeRoom begins the next file if the last one has no room for a block of length bytes.
func (j *Journal) makeRoom(length int64) error {
	if len(j.used) > 0 && j.end+length <= j.config.FileBytes {
		return nil
	}
	most := j.resize()
	var f *file
	switch n := len(j.spare); {
	case n > 0:
		f, j.spare = j.spare[n-1], j.spare[:n-1]
	case len(j.used) >= most:
		return errFull
	default:
		var err error
		if f, err = j.create(len(j.used)); err != nil {
			return err
		}
	}
	j.used, j.end = append(j.used[:len(j.used):len(j.used)], f), 0
	j.mu.Lock()
	defer j.mu.Unlock()
	j.current++
	f.number = j.current
	if len(j.used) > j.window {
		j.wakeKeeper()
	}
	return nil
}

// create creates the n-th file.
func (j *Journal) create(n int) (*file, error) {
	fs := j.config.FS
	if n == 0 {
		if err := fs.MkdirAll(j.dir); err != nil {
			return nil, err
		}
		if err := fs.SyncDir(j.config.Root); err != nil {
			return nil, err
		}
	}
	f, err := fs.OpenFile(path.Join(j.dir, fmt.Sprintf("%016x-%d", j.id, n)), true)
	if err != nil {
		return nil, err
	}
	if err := fs.SyncDir(j.dir); err != nil {
		_ = f.Close()
		return nil, err
	}
	return &file{File: f}, nil
}
