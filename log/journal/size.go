package journal

import (
	"slices"
	"time"
)

// fullTimeout is how long a journal that is nearly full waits for the logs to fsync their files.
// It is well below the time after which Raft takes a disk for stalled.
const fullTimeout = 2 * time.Second

// resize fits the journal to its limit and to the number of logs that it covers. It returns how
// many files the journal may use. The caller holds io.
func (j *Journal) resize() int {
	limit := j.config.Files
	if j.config.Growth != nil {
		limit = max(limit, j.config.Growth.MostFiles())
	}
	j.mu.Lock()
	var logs int64
	for _, w := range j.writers {
		if w.latest >= j.oldest {
			logs++
		}
	}
	j.window = min(max(int(logs*j.config.LogBytes/j.config.FileBytes), j.config.Files/2), limit/2)
	// A lower limit takes effect as files become free. Until then the journal keeps room for the
	// next file, and for a last one in which it can wait.
	most := max(limit, min(j.most, len(j.used)+2))
	j.most = most
	j.mu.Unlock()
	j.dropSpare(min(len(j.used)+len(j.spare)-most, len(j.spare)))
	return most
}

// dropSpare deletes n spare files. That need not be durable, because no block in them is needed.
// The caller holds io.
func (j *Journal) dropSpare(n int) {
	if n <= 0 {
		return
	}
	for _, f := range j.spare[:n] {
		_ = f.Close()                  // every block was fsynced
		_ = j.config.FS.Remove(f.path) // otherwise it is deleted with the directory
	}
	j.spare = slices.Delete(j.spare, 0, n)
}

// urgent reports whether the logs must hurry to fsync their files: the journal has failed, or has
// used half of its room beyond the window. The caller holds mu.
func (j *Journal) urgent() bool {
	return j.failure != nil || j.current+1-j.oldest > uint64(j.window+j.most)/2
}

// nearlyFull reports whether the journal writes to its last file, and needs all others. The caller
// holds mu.
func (j *Journal) nearlyFull() bool {
	return j.flushed < j.oldest && j.current+1-j.oldest >= uint64(j.most)
}

// awaitRoom waits while the journal is nearly full, until the logs have fsynced the bytes in its
// oldest file. If each log fsynced its own appends instead, a slow disk would get even more work.
// The wait begins before the journal is full, because only a further block can say that a file is
// free. It waits once for each file, so a segment that hangs delays the other logs only once.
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
	j.wakeFlusher()
	timeout := time.NewTimer(fullTimeout)
	defer timeout.Stop()
	select {
	case <-freed:
	case <-timeout.C:
	case <-j.stop:
	}
}

// endWait ends awaitRoom after the logs with bytes in the files up to the number upto were asked to
// fsync. If the oldest file is among these and still needed, a log has failed, and waiting does not
// help. The caller holds mu.
func (j *Journal) endWait(upto uint64) {
	if j.freed != nil && (!j.nearlyFull() || upto >= j.oldest) {
		close(j.freed)
		j.freed = nil
	}
}
