package raft

import (
	"context"

	hraft "github.com/hashicorp/raft"

	"balsa/raft/internal/library"
)

// endWithLibrary makes f fail with ErrRaftShutdown once the library has stopped. Call it before
// anybody waits for f. The library never answers the requests that are in its channels at a
// shutdown.
func (g *Group) endWithLibrary(f hraft.Future) hraft.Future {
	library.EndWith(f, g.stopped)
	return f
}

// stopLibrary shuts the library down, waits for its goroutines, and then ends its futures.
func (g *Group) stopLibrary() error {
	defer close(g.stopped)
	err := g.raft.Shutdown().Error()
	g.reads.close() // not earlier: the library's main goroutine panics if it cannot read an entry
	return err
}

// await waits for a future of the library, until ctx ends or the replica begins to stop.
func (g *Group) await(ctx context.Context, f hraft.Future) error {
	done := make(chan error, 1)
	go func() { done <- g.endWithLibrary(f).Error() }()
	select {
	case err := <-done:
		return mapError(err)
	case <-g.trans.ctx.Done():
		return ErrClosed
	case <-ctx.Done():
		return ctx.Err()
	}
}
