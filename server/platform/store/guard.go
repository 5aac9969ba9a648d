package store

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

const (
	// stallLimit is how long a request may make no progress.
	stallLimit = 30 * time.Second
	// maxAbandoned limits the calls that hang in a file system. Each of them holds a thread.
	maxAbandoned = 64
)

var errStalled = errors.New("the store made no progress")

// guard runs calls of a file system that may hang, as those of a hard NFS mount do. A system call
// cannot be interrupted, so the guard abandons it.
type guard struct {
	abandoned atomic.Int64
}

// run calls work in a goroutine, which ends when work returns. It waits until then, or until ctx
// ends, or until work has not called progress for stallLimit. In the last two cases the goroutine
// calls cleanup after work, if cleanup is not nil. finished reports whether the caller may use the
// variables of work again; if not, cleanup is responsible for them.
func (g *guard) run(ctx context.Context, work func(progress func()) error, cleanup func()) (finished bool, err error) {
	if n := g.abandoned.Load(); n >= maxAbandoned {
		return true, fmt.Errorf("%w: %d earlier calls still hang: check the mount", errStalled, n)
	}
	if err := ctx.Err(); err != nil {
		return true, err
	}
	stall := time.NewTimer(stallLimit)
	defer stall.Stop()
	result, gone := make(chan error), make(chan struct{})
	go func() {
		err := work(func() { stall.Reset(stallLimit) })
		select {
		case result <- err:
		case <-gone:
			if cleanup != nil {
				cleanup()
			}
			g.abandoned.Add(-1)
		}
	}()
	select {
	case err := <-result:
		return true, err
	case <-ctx.Done():
		err = ctx.Err()
	case <-stall.C:
		err = fmt.Errorf("%w for %v: check the mount", errStalled, stallLimit)
	}
	g.abandoned.Add(1)
	close(gone)
	return false, err
}

// handle guards the calls on one open file, and releases the file exactly once.
type handle struct {
	guard   *guard
	ctx     context.Context
	release func()
	gone    bool // the file is released, or an abandoned call will release it
}

func (h *handle) run(work func() error) error {
	if h.gone {
		return errors.New("the file is closed")
	}
	finished, err := h.guard.run(h.ctx, func(func()) error { return work() }, h.release)
	h.gone = !finished
	return err
}

// close releases the file. It waits for that only while the context lasts.
func (h *handle) close() {
	if h.gone {
		return
	}
	h.gone = true
	started := false
	finished, _ := h.guard.run(h.ctx, func(func()) error { started = true; h.release(); return nil }, nil)
	if finished && !started {
		go h.release() // ends when the file system answers
	}
}
