package link

import (
	"context"
)

// maxIdleHandlers bounds the goroutines of a connection that wait for its next call. A service needs
// a deep stack, and growing a new one for each call costs more than many services do.
const maxIdleHandlers = 8

// startCall passes a call to a waiting goroutine, or else to a new one.
func (in *Inbound) startCall(ctx context.Context, f Frame) {
	select {
	case in.calls <- f:
	default:
		in.handlers.Go(func() {
			for ok := true; ok; f, ok = in.nextCall(ctx) {
				in.handler.Handle(ctx, f)
				f.Body = nil // it must not stay in memory during the wait
			}
		})
	}
}

// nextCall waits for a call. It returns false if enough goroutines wait already, or ctx ends.
func (in *Inbound) nextCall(ctx context.Context) (Frame, bool) {
	defer in.idle.Add(-1)
	if in.idle.Add(1) > maxIdleHandlers {
		return Frame{}, false
	}
	select {
	case f := <-in.calls:
		return f, true
	case <-ctx.Done():
		return Frame{}, false
	}
}
