package journal

import "time"

// Writer hands the bytes of one log to the journal. All files of the log are in one directory. A
// nil Writer takes no bytes.
type Writer struct {
	journal *Journal
	dir     string // in the data directory

	// Guarded by Journal.mu. The journal's files are given by their numbers; 0 means none.
	flush  func() error // nil when the writer is closed
	oldest uint64       // the file with the oldest bytes that may not be durable in their own file
	since  uint64       // the file with the oldest bytes since Begin
	latest uint64       // no later file has bytes of this log
	aside  bool         // bytes of the log were set aside
	period uint64       // when the log last asked for an fsync, see activity
}

// Write makes data durable, and then calls done. data belongs to the file name at position at,
// and the log writes it there before its next fsync. If Write returns false, or if done gets an
// error, the log must fsync the file itself. The calls of done have the order of the calls of Write.
// done must not block. Write does not retain data.
func (w *Writer) Write(name string, at int64, data []byte, done func(error)) bool {
	if w == nil {
		return false
	}
	j := w.journal
	j.mu.Lock()
	defer j.mu.Unlock()
	if !j.activity.shares(w, time.Now(), j.config.LeastLogs) || j.failure != nil || j.closed || int64(len(j.queue)+len(data)) > j.config.FileBytes/4 {
		return false
	}
	w.enqueue(name, at, data, done)
	return true
}

func (w *Writer) enqueue(name string, at int64, data []byte, done func(error)) {
	j := w.journal
	if at != forgotten {
		number := max(j.current, 1)
		if w.oldest == 0 {
			w.oldest = number
		}
		if w.since == 0 {
			w.since = number
		}
		w.latest = j.current + 1 // the next block may begin a new file
	}
	j.queue = appendRecord(j.queue, w.dir, name, at, data)
	j.waiting = append(j.waiting, done)
	if !j.committing {
		j.committing = true
		j.done.Go(j.commit)
	}
}

// Begin must be called before each fsync of the log's files, and Settled after it has succeeded.
func (w *Writer) Begin() {
	if w == nil {
		return
	}
	w.journal.mu.Lock()
	defer w.journal.mu.Unlock()
	w.since = 0
}

// Settled says that all bytes that were handed over before Begin are durable in their own files.
func (w *Writer) Settled() {
	if w == nil {
		return
	}
	w.journal.mu.Lock()
	defer w.journal.mu.Unlock()
	w.oldest = w.since
}

// Forget makes sure that the journal does not bring back earlier bytes of the log after a crash. It
// must be called before bytes are removed from a file, and before a file gets a name that was used
// before. All bytes in the log's files must be durable there already.
func (w *Writer) Forget() error {
	if w == nil {
		return nil
	}
	j := w.journal
	j.mu.Lock()
	failed := j.failure != nil || j.closed
	held := w.latest >= j.oldest || w.latest != 0 && j.committing // done may not have been called yet
	if failed || !held {
		j.mu.Unlock()
		if !held {
			return nil
		}
		return j.restart() // a journal that cannot be written to can still be deleted
	}
	durable := make(chan error, 1)
	w.enqueue("", forgotten, nil, func(err error) { durable <- err })
	j.mu.Unlock()
	return <-durable
}

// restore makes the records of a failed log durable in its files, before the log is opened again.
func (w *Writer) restore() error {
	j := w.journal
	if err := j.restore(); err != nil {
		return err
	}
	j.mu.Lock()
	aside := w.aside
	j.mu.Unlock()
	if aside {
		if err := j.restoreAside(w.dir); err != nil {
			return err
		}
	}
	return w.Forget() // this also voids records that still wait to be written to the journal
}

// Close gives the writer up. If not everything is durable in the log's own files, the journal keeps
// its bytes for the next Writer of the directory. discarded says that they are not needed any more.
func (w *Writer) Close(discarded bool) {
	if w == nil {
		return
	}
	w.journal.mu.Lock()
	defer w.journal.mu.Unlock()
	w.flush = nil
	if discarded {
		w.oldest = 0
	}
}

// activity counts the logs that asked for an fsync lately.
type activity struct {
	period  uint64 // number of the current period, which is recently long
	began   time.Time
	current int // logs in this period
	before  int // logs in the one before
}

// shares notes that w asked for an fsync. It returns true if the log gains from a shared fsync: no
// fewer logs than least have asked lately.
func (a *activity) shares(w *Writer, now time.Time, least int) bool {
	if past := now.Sub(a.began); past >= recently {
		a.before, a.current = a.current, 0
		if past >= 2*recently {
			a.before = 0
		}
		a.period++
		a.began = now
	}
	if w.period != a.period {
		w.period = a.period
		a.current++
	}
	return max(a.before, a.current) >= least
}
