package raft

import (
	"context"
)

// maxIdleHandlers bounds the goroutines of a connection that wait for its next call. A service needs
// a deep stack, and growing a new one for each call costs more than many services do.
const maxIdleHandlers = 8

// startCall passes a call to a waiting goroutine, or else to a new one.
func (in *accepted) startCall(ctx context.Context, f frame) {
	select {
	case in.calls <- f:
	default:
		in.handlers.Go(func() {
			for ok := true; ok; f, ok = in.nextCall(ctx) {
				in.handler.handle(ctx, f)
				f.body = nil // it must not stay in memory during the wait
			}
		})
	}
}

// nextCall waits for a call. It returns false if enough goroutines wait already, or ctx ends.
func (in *accepted) nextCall(ctx context.Context) (frame, bool) {
	defer in.idle.Add(-1)
	if in.idle.Add(1) > maxIdleHandlers {
		return frame{}, false
	}
	select {
	case f := <-in.calls:
		return f, true
	case <-ctx.Done():
		return frame{}, false
	}
}
