package journal

import (
	"errors"
	"fmt"
	"path"
	"sync"
	"time"
)

// urgentFlushes is how many logs fsync their files at once when the journal runs out of room.
const urgentFlushes = 16

// flushLoop flushes writers in time, so that the journal's files can be used again. It deletes them
// when the node is idle, and after a failure.
func (j *Journal) flushLoop() {
	ticker := time.NewTicker(idleInterval)
	defer ticker.Stop()
	var before uint64 // the last block one idleInterval ago
	for {
		periodic := false
		select {
		case <-j.stop:
			return
		case <-j.wake:
		case <-ticker.C:
			periodic = true
		}
		j.io.Lock()
		idle := periodic && j.block == before
		if periodic {
			before = j.block
		}
		if periodic && len(j.used)+len(j.spare) > j.config.Files {
			j.resize() // the disk may fill up while the journal begins no new file
		}
		j.io.Unlock()
		j.mu.Lock()
		failure := j.failure
		j.mu.Unlock()
		switch {
		case failure == nil && !idle:
			j.flush(false)
		case j.restart() == nil && (periodic || errors.Is(failure, errFull)):
			j.resume()
		}
	}
}

// wakeFlusher makes flushLoop check for work at once.
func (j *Journal) wakeFlusher() {
	select {
	case j.wake <- struct{}{}:
	default:
	}
}

// resume accepts bytes again after a failure.
func (j *Journal) resume() {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.failure != nil {
		j.failure = nil
		j.config.Logger.Info("the journal is used again")
	}
}

// flush makes logs fsync their own files: all logs, or those with bytes before the window.
func (j *Journal) flush(all bool) {
	j.mu.Lock()
	upto := j.current + 1
	if !all {
		upto -= min(upto, uint64(j.window)+1)
	}
	var due []*Writer
	for _, w := range j.writers {
		if w.oldest != 0 && w.oldest <= upto {
			due = append(due, w)
		}
	}
	j.mu.Unlock()
	j.flushEach(due)
	j.mu.Lock()
	defer j.mu.Unlock()
	j.flushed = max(j.current, 1) - 1 // the next block may go into the last file
	for dir, w := range j.writers {
		switch {
		case w.oldest != 0:
			j.flushed = min(j.flushed, w.oldest-1)
		case w.flush == nil && !w.aside && w.latest < j.oldest:
			delete(j.writers, dir)
		}
	}
	j.endWait(upto)
}

// flushEach makes logs fsync their files. While the journal has time it takes one after another,
// because each delays the fsyncs for which producers wait.
func (j *Journal) flushEach(due []*Writer) {
	var running sync.WaitGroup
	defer running.Wait()
	slots := make(chan struct{}, urgentFlushes)
	for _, w := range due {
		j.mu.Lock()
		flush, needed := w.flush, w.oldest != 0 // not if the log is being opened again
		urgent := j.urgent()
		j.mu.Unlock()
		switch {
		case !needed:
		case flush == nil:
			if err := j.restore(); err != nil {
				j.config.Logger.Warn("could not make the data of failed partitions durable", "err", err)
			}
		case urgent:
			slots <- struct{}{}
			running.Go(func() {
				_ = flush()
				<-slots
			})
		default:
			_ = flush() // the log reports its errors; it stays unflushed then
		}
	}
}

var errUnflushed = errors.New("the journal holds data that is not durable elsewhere")

// restart deletes the journal after it has flushed all writers. It begins anew with the next block.
func (j *Journal) restart() error {
	j.flush(true)
	empty, err := j.clear()
	if err == nil && !empty {
		err = errUnflushed
	}
	return err
}

// clear deletes the journal's files, unless there are bytes that only the journal holds. It returns
// whether there are none.
func (j *Journal) clear() (empty bool, err error) {
	j.io.Lock()
	defer j.io.Unlock()
	j.mu.Lock()
	empty = len(j.waiting) == 0
	for _, w := range j.writers {
		empty = empty && w.oldest == 0
	}
	if empty {
		j.otherQueue, j.otherWait = make([]byte, headerSize), nil
	}
	j.mu.Unlock()
	if !empty || len(j.used) == 0 {
		return empty, nil
	}
	j.deleting = true
	if err := j.remove(); err != nil {
		j.mu.Lock()
		defer j.mu.Unlock()
		j.failure = err // its files may have another name already, by which no recovery finds them
		return true, err
	}
	j.closeFiles()
	j.mu.Lock()
	defer j.mu.Unlock()
	j.oldest = j.current + 1
	return true, nil
}

// remove deletes the journal's directory. It renames it first, so that a crash leaves the whole
// journal or none.
func (j *Journal) remove() error {
	fs, old := j.config.FS, path.Join(j.config.Root, obsolete)
	exists, err := fs.Exists(j.dir)
	if err == nil && exists {
		if err = fs.RemoveAll(old); err == nil {
			err = fs.Rename(j.dir, old)
		}
	}
	if err == nil {
		err = fs.SyncDir(j.config.Root)
	}
	if err == nil {
		err = fs.RemoveAll(old)
	}
	if err != nil {
		return fmt.Errorf("delete the journal: %w", err)
	}
	return nil
}

func (j *Journal) closeFiles() {
	for _, f := range append(j.used, j.spare...) {
		_ = f.Close() // nothing is lost by an error: every block was fsynced
	}
	j.used, j.spare, j.end, j.deleting = nil, nil, 0, false
}
