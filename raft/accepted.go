package raft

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

// accepted is one accepted connection. It reads requests of one peer, and answers them in any order.
type accepted struct {
	caller hello // set before the connection gets its handler

	endpoint *endpoint
	handler  handler
	nc       net.Conn            // replaced by endpoint.secure
	frames   frameBudgets        // shared with the other connections
	memory   *semaphore.Weighted // bytes of requests that are not answered yet
	own      atomic.Int64        // the part of them that counts in no frameBudget
	out      outbox

	handlers sync.WaitGroup
	calls    chan frame   // to the handlers that wait in nextCall; unbuffered
	idle     atomic.Int32 // their number
}

// handler serves one accepted connection.
type handler interface {
	// open goes on with the greeting after the hello. An error ends the connection.
	open() error
	// check is called before each request is read. An error ends the connection.
	check() error
	// handle serves a request, and must respond to it. Each request has its own goroutine: a slow disk
	// or service must not delay the others that share the connection.
	handle(ctx context.Context, f frame)
	// end is called last, when all requests have been handled.
	end()
}

const (
	// inboundMemory bounds the memory of requests that are not answered yet. Further ones are not
	// read meanwhile. Each counts as smallRequest bytes at least, because it needs a goroutine.
	inboundMemory = maxFrame
	smallRequest  = 4 << 10
	// A request that has begun must be complete after frameTimeout, or later if it is long: it must
	// arrive at frameRate bytes per second.
	frameTimeout = 30 * time.Second
	frameRate    = 64 << 10
)

func newAccepted(e *endpoint, frames frameBudgets, nc net.Conn) *accepted {
	return &accepted{
		endpoint: e, frames: frames, nc: nc, caller: hello{from: anyNode}, calls: make(chan frame),
		memory: semaphore.NewWeighted(inboundMemory), out: outbox{nc: nc, pool: e.pool},
	}
}

// serve reads requests until the connection breaks or ctx ends.
func (in *accepted) serve(ctx context.Context, newHandler func(*accepted) handler) error {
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
	defer in.handler.end()
	if err := in.handler.open(); err != nil {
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
func (in *accepted) prepare(ctx context.Context) (bool, error) {
	if err := in.nc.SetDeadline(time.Now().Add(greetTimeout)); err != nil || in.endpoint.secure == nil {
		return true, err
	}
	ctx, cancel := context.WithTimeout(ctx, greetTimeout)
	defer cancel()
	nc, err := in.endpoint.secure(ctx, in.nc)
	if nc == nil || err != nil {
		return false, err
	}
	in.nc, in.out.nc = nc, nc
	return true, nil
}

// readGreeting reads a request of the greeting, whose body has at most `most` bytes.
func (in *accepted) readGreeting(want frameType, most int64) (frame, error) {
	f, err := readFrame(in.nc, in.endpoint.pool, most)
	if err == nil && f.typ != want {
		err = fmt.Errorf("%w: want type %#x, got %#x", errFrame, want, f.typ)
	}
	return f, err
}

func (in *accepted) readRequests(ctx context.Context) error {
	r := bufio.NewReaderSize(in.nc, 64<<10)
	for {
		if _, err := r.Peek(1); err != nil {
			return nil // the peer ended the connection, or is gone: its own link says more
		}
		if err := in.handler.check(); err != nil {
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

func (in *accepted) dispatch(ctx context.Context, f frame) {
	if f.typ == frameCall {
		in.startCall(ctx, f)
		return
	}
	in.handlers.Go(func() { in.handler.handle(ctx, f) })
}

// respond answers a request and returns its memory to the pool.
func (in *accepted) respond(f frame, body []byte, err error) {
	typ := f.typ | frameResponse
	if err != nil {
		typ, body = frameError, in.endpoint.encodeError(err)
	}
	buf := in.endpoint.pool.Get(frameHeaderLen + len(body))
	putFrameHeader(buf, typ, f.id, len(body))
	copy(buf[frameHeaderLen:], body)
	in.endpoint.pool.Put(f.body) // not earlier: the answer may use the request's memory
	in.release(f)
	if err := in.out.write(buf); err != nil {
		in.close()
	}
}

// close ends the connection.
func (in *accepted) close() { _ = in.nc.Close() }
