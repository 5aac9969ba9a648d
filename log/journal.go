package log

import (
	"path"
	"time"

	"balsa/log/batch"
)

// maxJournaled is the most bytes that a log hands to the journal at once. Larger appends fsync
// their segment, so that no large byte is written twice.
const maxJournaled = 64 << 10

// SyncByJournal makes everything appended before the call durable by the node's journal, and then
// calls done, which must not block. If it returns false, or if done gets an error, the caller must
// call Sync. It returns false if there is no journal, if there are too many bytes, or if the log
// takes no changes.
func (l *Log) SyncByJournal(done func(error)) bool {
	if l.journal == nil || l.fs.files.scarce() { // only an fsync of the segment frees its descriptor
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	s, last := l.active(), l.nextIndex-1
	from := max(l.journaled, l.synced)
	if l.failed != nil || l.closed || s.size-from > int64(len(l.tail)) {
		return false
	}
	taken := l.journal.Write(path.Base(s.data.path), from, l.tail[int64(len(l.tail))-(s.size-from):], func(err error) {
		if err == nil {
			l.mu.Lock()
			l.durable = max(l.durable, last)
			if l.durable == l.nextIndex-1 {
				l.dirtySince = time.Time{}
			}
			l.mu.Unlock()
		}
		done(err)
	})
	l.usesJournal.Store(taken)
	if taken {
		l.journaled = s.size
		l.dropTail()
	}
	return taken
}

// keepTail remembers the batches of an append, of total bytes, so that Sync can hand them to the
// journal. The caller holds mu, and adds total to the segment's size next.
func (l *Log) keepTail(batches []batch.Batch, total int64, flush Flush) {
	if l.journal == nil {
		return
	}
	if max(l.journaled, l.synced) >= l.active().size {
		l.dropTail() // an fsync or the journal covers these batches already
	}
	if flush == FlushAsConfigured && !l.config.FlushEveryAppend || int64(len(l.tail))+total > maxJournaled {
		l.dropTail()
		return
	}
	for _, b := range batches {
		l.tail = appendPooled(l.tail, b)
	}
}

// dropTail forgets the tail. The caller holds mu.
func (l *Log) dropTail() {
	buffers.Put(l.tail)
	l.tail = nil
}

// syncForJournal fsyncs the active segment, so that the journal can drop the log's bytes.
func (l *Log) syncForJournal() error {
	if err := l.flushBuffer(); err != nil {
		return err
	}
	return l.syncData(false)
}

// leaveJournal makes everything durable in the log's own files, and voids the log's records in the
// journal. It must be called before entries are removed or files created, because a crash would
// otherwise bring the old bytes back. The caller holds appendMu, but not syncMu.
func (l *Log) leaveJournal() error {
	if l.journal == nil {
		return nil
	}
	if err := l.syncForJournal(); err != nil {
		return err
	}
	return l.journal.Forget()
}
