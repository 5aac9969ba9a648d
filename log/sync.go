package log

import "time"

// Sync makes everything appended before the call durable. Appends may go on meanwhile.
func (l *Log) Sync() error {
	durable := make(chan error, 1)
	if l.SyncByJournal(func(err error) { durable <- err }) && <-durable == nil {
		return nil
	}
	return l.syncData(false)
}

// syncData fsyncs the active segment and then writes its index entries. All other segments are
// durable already. If the whole segment is durable it does nothing, unless the file's size must be
// durable too (sizeToo).
func (l *Log) syncData(sizeToo bool) error {
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	l.journal.Begin()
	l.mu.RLock()
	closed, failed := l.closed, l.failed
	s, size, next := l.active(), l.active().size, l.nextIndex
	mark := s.markAt(size, next, l.nextOffset, s.maxTimestamp)
	done := l.synced == size
	l.mu.RUnlock()
	switch {
	case failed != nil:
		return failed
	case closed:
		return ErrClosed
	case done && !sizeToo:
		l.journal.Settled()
		return nil
	}
	if err := s.data.sync(l.syncer); err != nil {
		return l.fail(err)
	}
	l.journal.Settled()
	l.mu.Lock()
	l.durable, l.synced = max(l.durable, next-1), size
	if size == l.active().size {
		l.dropTail()
	}
	l.dirtySince = time.Time{}
	if l.durable < l.nextIndex-1 {
		l.dirtySince = l.now()
	}
	l.mu.Unlock()
	if !done {
		// If this fails the entries are written later. Until then recovery has to read more data.
		_ = s.index.flush(mark)
	}
	return nil
}

// flushInBackground starts an fsync of the active segment unless one is running. A failure latches
// the log, so it is not missed.
func (l *Log) flushInBackground() {
	l.mu.Lock() // so that Close does not start to wait at the same time
	defer l.mu.Unlock()
	if l.closed || !l.flushing.CompareAndSwap(false, true) {
		return
	}
	l.background.Go(func() {
		defer l.flushing.Store(false)
		_ = l.syncData(false)
	})
}
