package link

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"time"

	"balsa/internal/bytepool"
	"balsa/internal/throttle"
	"balsa/internal/timers"
)

// Endpoint is a node's end of all its connections. Set the fields of the first block before the first
// call. All methods are safe for concurrent use.
type Endpoint struct {
	Node        int32
	Incarnation uint64         // see Hello
	Cluster     func() string  // returns "" while the id is unknown
	Pool        *bytepool.Pool // for the memory of frames
	Logger      *slog.Logger
	// Secure prepares an accepted connection, or uses it up and returns nil. It may be nil.
	Secure func(ctx context.Context, nc net.Conn) (net.Conn, error)
	// Identify returns an error if the other end may not speak for a node. It may be nil.
	Identify func(nc net.Conn, node int32) error
	// Claimed is called if a node of another cluster lists this one as a member. It may be nil.
	Claimed func(by int32)
	// EncodeError returns the body of a frameError, which is not empty. DecodeError is its inverse.
	EncodeError func(err error) []byte
	DecodeError func(body []byte) error

	newcomers    newcomers
	connWarnings throttle.LogLines[string]
}

const acceptPause = 100 * time.Millisecond

var errTooMany = errors.New("there are too many connections from there, or in total")

// Listen serves the connections of a listener. It returns when the listener is closed and all its
// connections have ended, which they do with ctx. newHandler is called after each hello.
func (e *Endpoint) Listen(ctx context.Context, l net.Listener, newHandler func(*Inbound) Handler) {
	e.accept(ctx, l, newFrameBudgets(), newHandler)
}

func (e *Endpoint) accept(ctx context.Context, l net.Listener, frames frameBudgets, newHandler func(*Inbound) Handler,
) {
	var connections sync.WaitGroup
	defer connections.Wait()
	for {
		nc, err := l.Accept()
		if errors.Is(err, net.ErrClosed) || ctx.Err() != nil {
			if err == nil {
				_ = nc.Close() // otherwise the peer waits for its timeout before it dials again
			}
			return
		}
		if err != nil {
			// Most likely the process has no file descriptors left. Some will be free later.
			e.Logger.Error("accepting a peer failed, trying again", "err", err)
			timers.Sleep(ctx, acceptPause)
			continue
		}
		if !e.newcomers.add(nc) {
			e.Warn(time.Now(), "refused a connection to the peer port", hostOf(nc), errTooMany)
			_ = nc.Close()
			continue
		}
		connections.Go(func() {
			in := newInbound(e, frames, nc)
			if err := in.serve(ctx, newHandler); err != nil && ctx.Err() == nil {
				var peer []any
				if in.Caller.From != anyNode {
					peer = []any{"peer", in.Caller.From}
				}
				e.Warn(time.Now(), "peer connection ended", hostOf(nc), err, peer...)
			}
			_ = nc.Close()
			e.newcomers.remove(nc)
		})
	}
}

// connWarningInterval is how often the same problem with a connection is logged.
const connWarningInterval = time.Minute

// Warn logs a problem with the connection to an address. Nodes dial again several times a
// second, so a line for each attempt would fill the log.
func (e *Endpoint) Warn(now time.Time, message, address string, err error, attrs ...any) {
	if op := (*net.OpError)(nil); errors.As(err, &op) && op.Err != nil {
		err = op.Err // without the ports, which differ each time
	}
	skipped, due := e.connWarnings.Due(address+" "+err.Error(), now, connWarningInterval)
	if !due {
		return
	}
	attrs = append(attrs, "addr", address, "err", err)
	if skipped > 0 {
		attrs = append(attrs, "times", skipped+1)
	}
	e.Logger.Warn(message, attrs...)
}
