package raft

import (
	"context"
	"reflect"

	hraft "github.com/hashicorp/raft"
)

// endWithLibrary makes f fail with ErrRaftShutdown once the library has stopped. Call it before
// anybody waits for f. The library never answers the requests that are in its channels at a
// shutdown. Its futures have a field for this case, but it sets that only in those for its own use.
func (g *Group) endWithLibrary(f hraft.Future) hraft.Future {
	if field := shutdownChannel(f); field.CanSet() {
		field.Set(reflect.ValueOf(g.stopped))
	}
	return f
}

// shutdownChannel returns the exported field ShutdownCh of a future, whose type is not exported.
// The result is the zero Value for a future that has failed at once.
func shutdownChannel(f hraft.Future) reflect.Value {
	v := reflect.Indirect(reflect.ValueOf(f))
	// FieldByName allocates if it searches embedded structs.
	for v.NumField() > 0 && v.Field(0).Kind() == reflect.Struct {
		v = v.Field(0)
	}
	return v.FieldByName("ShutdownCh")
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
