package raft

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

// endpoint is a node's end of all its connections. Set the fields of the first block before the first
// call. All methods are safe for concurrent use.
type endpoint struct {
	node        int32
	incarnation uint64         // see hello
	cluster     func() string  // returns "" while the id is unknown
	pool        *bytepool.Pool // for the memory of frames
	logger      *slog.Logger
	// secure prepares an accepted connection, or uses it up and returns nil. It may be nil.
	secure func(ctx context.Context, nc net.Conn) (net.Conn, error)
	// identify returns an error if the other end may not speak for a node. It may be nil.
	identify func(nc net.Conn, node int32) error
	// encodeError returns the body of a frameError, which is not empty. decodeError is its inverse.
	encodeError func(err error) []byte
	decodeError func(body []byte) error

	newcomers    newcomers
	connWarnings throttle.LogLines[string]
}

const acceptPause = 100 * time.Millisecond

var errTooMany = errors.New("there are too many connections from there, or in total")

// listen serves the connections of a listener. It returns when the listener is closed and all its
// connections have ended, which they do with ctx. newHandler is called after each hello.
func (e *endpoint) listen(ctx context.Context, l net.Listener, newHandler func(*accepted) handler) {
	e.accept(ctx, l, newFrameBudgets(), newHandler)
}

func (e *endpoint) accept(ctx context.Context, l net.Listener, frames frameBudgets, newHandler func(*accepted) handler,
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
			e.logger.Error("accepting a peer failed, trying again", "err", err)
			timers.Sleep(ctx, acceptPause)
			continue
		}
		if !e.newcomers.add(nc) {
			e.warnConn(time.Now(), "refused a connection to the peer port", hostOf(nc), errTooMany)
			_ = nc.Close()
			continue
		}
		connections.Go(func() {
			in := newAccepted(e, frames, nc)
			if err := in.serve(ctx, newHandler); err != nil && ctx.Err() == nil {
				var peer []any
				if in.caller.from != anyNode {
					peer = []any{"peer", in.caller.from}
				}
				e.warnConn(time.Now(), "peer connection ended", hostOf(nc), err, peer...)
			}
			_ = nc.Close()
			e.newcomers.remove(nc)
		})
	}
}

// connWarningInterval is how often the same problem with a connection is logged.
const connWarningInterval = time.Minute

// warnConn logs a problem with the connection to an address. Nodes dial again several times a
// second, so a line for each attempt would fill the log.
func (e *endpoint) warnConn(now time.Time, message, address string, err error, attrs ...any) {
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
	e.logger.Warn(message, attrs...)
}
