package log

import (
	"io"
	"sync"
	"sync/atomic"

	"balsa/internal/bytepool"
	"balsa/log/vfs"
)

const (
	// maxBuffered is the most bytes in a writeBuffer.
	maxBuffered = 32 << 10
	// maxBufferedAppend is the largest append that goes there. For larger ones the copy costs as much
	// as the system call that it saves.
	maxBufferedAppend = maxBuffered / 4
)

// buffers has the memory of each writeBuffer and Log.tail.
var buffers bytepool.Pool

// appendPooled is append for a slice from buffers.
func appendPooled(to, b []byte) []byte {
	if size := len(to) + len(b); size > cap(to) {
		larger := append(buffers.Get(size)[:0], to...)
		buffers.Put(to)
		to = larger
	}
	return append(to, b...)
}

// writeBuffer holds the last bytes of a segment until they are written to its file together. The
// journal makes them durable meanwhile, and followers and consumers read them from here.
type writeBuffer struct {
	writing sync.Mutex  // held to change the buffer, also during its write
	failed  atomic.Bool // the last write of the buffer failed

	mu   sync.RWMutex // guards pos and data against readers; never held during I/O
	pos  int64        // of data in the file
	data []byte
}

// add adds bytes that belong at pos, which is the end of the segment.
func (b *writeBuffer) add(bufs [][]byte, pos int64) {
	b.writing.Lock()
	defer b.writing.Unlock()
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.data) == 0 {
		b.pos = pos
	}
	for _, buf := range bufs {
		b.data = appendPooled(b.data, buf)
	}
}

// flush writes the bytes to f. After an error it keeps them.
func (b *writeBuffer) flush(f vfs.File) error {
	b.writing.Lock()
	defer b.writing.Unlock()
	if len(b.data) == 0 {
		return nil
	}
	_, err := f.WriteAt(b.data, b.pos)
	if b.failed.Store(err != nil); err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	buffers.Put(b.data)
	b.data = nil
	return nil
}

// takes reports whether an append of n bytes at pos needs no flush first.
func (b *writeBuffer) takes(pos, n int64) bool {
	return b.before(pos)+n <= maxBuffered && !b.failed.Load()
}

// before returns how many of the bytes before position end are in the buffer.
func (b *writeBuffer) before(end int64) int64 {
	b.mu.RLock()
	defer b.mu.RUnlock()
	return min(max(end-b.pos, 0), int64(len(b.data)))
}

// readAt reads f as if the buffer had been written to it.
func (b *writeBuffer) readAt(f vfs.File, p []byte, off int64) (int, error) {
	inFile, copied := len(p), 0
	b.mu.RLock()
	if len(b.data) > 0 && off+int64(len(p)) > b.pos {
		inFile = int(max(b.pos-off, 0))
		copied = copy(p[inFile:], b.data[min(max(off-b.pos, 0), int64(len(b.data))):])
	}
	b.mu.RUnlock()
	if inFile > 0 {
		if n, err := f.ReadAt(p[:inFile], off); n < inFile {
			return n, err
		}
	}
	if n := inFile + copied; n < len(p) {
		return n, io.EOF
	}
	return len(p), nil
}

// mayBuffer reports whether an append of total bytes to s may stay in the write buffer. The caller
// holds appendMu.
func (l *Log) mayBuffer(s *segment, total int64, flush Flush) bool {
	switch {
	case total > maxBufferedAppend || !l.usesJournal.Load():
		return false
	case flush == FlushAsConfigured && !l.FlushesEveryAppend():
		return false // it gets no fsync, but must survive the end of the process
	case s.maxTimestamp < 0:
		return false // retention goes by the time of the file
	default:
		return !l.budget.RunsFull() // only a write tells whether the disk has space
	}
}

// flushBuffer writes the write buffer to the active segment. An fsync would do that too, but make the
// log fail if the disk is full. Here the log stays readable, and a later call tries again.
func (l *Log) flushBuffer() error {
	s, size, _ := l.activeState()
	h := s.data.acquireIfOpen() // a file with buffered bytes is open
	if h == nil {
		return nil
	}
	defer h.release()
	if h.buffer.before(size) == 0 {
		return nil
	}
	l.syncMu.Lock() // no write may follow Close
	defer l.syncMu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	err := h.flush()
	if err != nil && !noSpace(err) {
		return l.fail(err)
	}
	return err
}
