package log

// Close makes everything durable, so that the next Open reads no data, and closes the files. It
// stops a running compaction. Slices that were not released stay readable. A log that failed is
// only closed; the next Open recovers it. Closing twice is allowed.
func (l *Log) Close() error {
	l.mu.Lock()
	l.closing = true
	stop := l.stopCompaction
	l.mu.Unlock()
	if stop != nil {
		stop()
	}
	l.compactMu.Lock() // it writes files, and must end before the directory may be opened again
	defer l.compactMu.Unlock()
	l.adminMu.Lock()
	defer l.adminMu.Unlock()
	l.appendMu.Lock()
	defer l.appendMu.Unlock()
	if l.isClosed() {
		return nil
	}
	err := l.Failed()
	if l.discarded.Load() || l.Ephemeral() {
		_ = l.flushBuffer() // in case the directory stays, see Discard
	} else if err == nil {
		err = l.closeCleanly()
	}
	l.mu.Lock()
	l.closed = true // no background fsync starts after this
	l.ring = ring{}
	segments := l.segments
	l.mu.Unlock()
	l.background.Wait()
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	for _, s := range append(segments[:len(segments):len(segments)], l.toDelete...) {
		s.retire(ErrClosed)
	}
	l.journal.Close(l.discarded.Load())
	if l.Ephemeral() {
		return l.fs.RemoveAll(l.dir)
	}
	return err
}

// Discard announces that the log's directory is about to be deleted: from now on no checkpoint is
// written, and Close makes nothing durable. If the directory is not deleted after all, the log
// opens as after a kill.
func (l *Log) Discard() { l.discarded.Store(true) }

func (l *Log) isClosed() bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.closed
}

// closeCleanly makes everything durable and ends the index with a mark at the end of the data, so
// that the next Open reads no data.
func (l *Log) closeCleanly() error {
	if l.preallocated.left > 0 {
		_ = l.cutPreallocated() // if it fails the next Open does it
	}
	if err := l.syncData(false); err != nil {
		return err
	}
	l.mu.RLock()
	s := l.active()
	mark := s.markAt(s.size, l.nextIndex, l.nextOffset, s.maxTimestamp)
	l.mu.RUnlock()
	dirty, err := s.index.complete(mark)
	if err != nil || !dirty {
		return err // without the mark the next Open only has to read more
	}
	if err := s.index.sync(l.syncer); err != nil {
		return l.fail(err)
	}
	return nil
}

// complete writes entries that an earlier flush could not write. It returns whether the file needs
// an fsync.
func (x *index) complete(mark indexEntry) (dirty bool, err error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if len(x.pending) > 0 || x.mark != mark {
		if err := x.flushLocked(mark); err != nil {
			return false, err
		}
	}
	return x.dirty > 0, nil
}
