package link

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"
)

// Inbound is one accepted connection. It reads requests of one peer, and answers them in any order.
type Inbound struct {
	Caller Hello // set before the connection gets its handler

	endpoint *Endpoint
	handler  Handler
	nc       net.Conn            // replaced by Endpoint.Secure
	frames   frameBudgets        // shared with the other connections
	memory   *semaphore.Weighted // bytes of requests that are not answered yet
	own      atomic.Int64        // the part of them that counts in no frameBudget
	out      outbox

	handlers sync.WaitGroup
	calls    chan Frame   // to the handlers that wait in nextCall; unbuffered
	idle     atomic.Int32 // their number
}

// Handler serves one accepted connection.
type Handler interface {
	// Open goes on with the greeting after the hello. An error ends the connection.
	Open() error
	// Check is called before each request is read. An error ends the connection.
	Check() error
	// Handle serves a request, and must respond to it. Each request has its own goroutine: a slow disk
	// or service must not delay the others that share the connection.
	Handle(ctx context.Context, f Frame)
	// End is called last, when all requests have been handled.
	End()
}

const (
	// inboundMemory bounds the memory of requests that are not answered yet. Further ones are not
	// read meanwhile. Each counts as smallRequest bytes at least, because it needs a goroutine.
	inboundMemory = MaxFrame
	smallRequest  = 4 << 10
	// A request that has begun must be complete after frameTimeout, or later if it is long: it must
	// arrive at frameRate bytes per second.
	frameTimeout = 30 * time.Second
	frameRate    = 64 << 10
)

func newInbound(e *Endpoint, frames frameBudgets, nc net.Conn) *Inbound {
	return &Inbound{
		endpoint: e, frames: frames, nc: nc, Caller: Hello{From: anyNode}, calls: make(chan Frame),
		memory: semaphore.NewWeighted(inboundMemory), out: outbox{nc: nc, pool: e.Pool},
	}
}

// serve reads requests until the connection breaks or ctx ends.
func (in *Inbound) serve(ctx context.Context, newHandler func(*Inbound) Handler) error {
	plain := in.nc
	stop := context.AfterFunc(ctx, func() { _ = plain.Close() }) // unblocks the reads below
	defer stop()
	if ok, err := in.prepare(ctx); !ok || err != nil {
		return err
	}
	if err := in.greet(); err != nil {
		return err
	}
	in.handler = newHandler(in)
	defer in.handler.End()
	if err := in.handler.Open(); err != nil {
		return err
	}
	if err := in.nc.SetDeadline(time.Time{}); err != nil {
		return err
	}
	in.endpoint.newcomers.named(plain)
	defer in.handlers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return in.readRequests(ctx)
}

// prepare limits the time of the greeting, and secures the connection. It returns false if the
// connection served another purpose and is done.
func (in *Inbound) prepare(ctx context.Context) (bool, error) {
	if err := in.nc.SetDeadline(time.Now().Add(greetTimeout)); err != nil || in.endpoint.Secure == nil {
		return true, err
	}
	ctx, cancel := context.WithTimeout(ctx, greetTimeout)
	defer cancel()
	nc, err := in.endpoint.Secure(ctx, in.nc)
	if nc == nil || err != nil {
		return false, err
	}
	in.nc, in.out.nc = nc, nc
	return true, nil
}

// ReadGreeting reads a request of the greeting, whose body has at most `most` bytes.
func (in *Inbound) ReadGreeting(want Type, most int64) (Frame, error) {
	f, err := ReadFrame(in.nc, in.endpoint.Pool, most)
	if err == nil && f.Type != want {
		err = fmt.Errorf("%w: want type %#x, got %#x", ErrMalformed, want, f.Type)
	}
	return f, err
}

func (in *Inbound) readRequests(ctx context.Context) error {
	r := bufio.NewReaderSize(in.nc, 64<<10)
	for {
		if _, err := r.Peek(1); err != nil {
			return nil // the peer ended the connection, or is gone: its own link says more
		}
		if err := in.handler.Check(); err != nil {
			return err
		}
		f, err := in.read(ctx, r)
		if err != nil {
			if ctx.Err() != nil {
				return nil
			}
			return fmt.Errorf("read a request: %w", err)
		}
		in.dispatch(ctx, f)
	}
}

func (in *Inbound) dispatch(ctx context.Context, f Frame) {
	if f.Type == FrameCall {
		in.startCall(ctx, f)
		return
	}
	in.handlers.Go(func() { in.handler.Handle(ctx, f) })
}

// Respond answers a request and returns its memory to the pool.
func (in *Inbound) Respond(f Frame, body []byte, err error) {
	typ := f.Type | FrameResponse
	if err != nil {
		typ, body = frameError, in.endpoint.EncodeError(err)
	}
	buf := in.endpoint.Pool.Get(FrameHeaderLen + len(body))
	PutFrameHeader(buf, typ, f.ID, len(body))
	copy(buf[FrameHeaderLen:], body)
	in.endpoint.Pool.Put(f.Body) // not earlier: the answer may use the request's memory
	in.release(f)
	if err := in.out.write(buf); err != nil {
		in.Close()
	}
}

// Close ends the connection.
func (in *Inbound) Close() { _ = in.nc.Close() }
