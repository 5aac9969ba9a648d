package daemon

import (
	"io"
	"sync"
	"time"
)

const (
	// logTimeout is how long a line waits for the log's file or pipe.
	logTimeout = time.Second
	// maxLogBacklog bounds the bytes that wait behind a write that hangs.
	maxLogBacklog = 1 << 20
)

// logWriter keeps a node working while its log is on a disk that hangs. Write normally returns when the line
// is written. After a write has taken logTimeout, lines wait in memory, and are dropped beyond a limit.
type logWriter struct {
	to io.Writer

	mu      sync.Mutex // guards the fields below
	writing bool
	backlog []byte
}

// Write implements io.Writer. It returns no errors, because a logger has nobody to tell.
func (w *logWriter) Write(line []byte) (int, error) {
	w.mu.Lock()
	hangs := w.writing // slog does not overlap its calls
	if w.writing = true; len(w.backlog) < maxLogBacklog {
		w.backlog = append(w.backlog, line...)
	}
	w.mu.Unlock()
	if !hangs {
		done := make(chan struct{})
		go w.flush(done)
		select {
		case <-done:
		case <-time.After(logTimeout):
		}
	}
	return len(line), nil
}

func (w *logWriter) flush(done chan<- struct{}) {
	defer close(done)
	for {
		w.mu.Lock()
		lines := w.backlog
		w.backlog, w.writing = nil, len(lines) > 0
		w.mu.Unlock()
		if len(lines) == 0 {
			return
		}
		_, _ = w.to.Write(lines)
	}
}
