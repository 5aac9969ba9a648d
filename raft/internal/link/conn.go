package link

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"balsa/internal/bytepool"
	"balsa/log"
)

// Each connection of a link has a class, so that votes, heartbeats and small appends never wait
// behind a large append.
const (
	ClassControl = 0 // heartbeats and votes
	ClassData    = 1 // small appends; calls use this class and all later ones
	ClassBulk    = 2 // the first of the classes for large appends and positions
	Classes      = 4
)

const (
	// writeTimeout bounds the write of one frame. A peer that reads nothing for so long is
	// considered dead.
	writeTimeout = 10 * time.Second
	// copyBelow is the size below which records are copied into the frame's buffer. From this size
	// on they are sent with sendfile. For small ranges, saving a system call is worth more than
	// saving a copy.
	copyBelow = 32 << 10
	// copyEncrypted is the same limit for connections with TLS, which have no sendfile. A frame with
	// more records than that is sent in parts.
	copyEncrypted = FirstRead - 64<<10
)

// Conn is one outgoing connection. Any number of goroutines send requests, and one reads the
// responses.
type Conn struct {
	nc          net.Conn
	pool        *bytepool.Pool
	decodeError func(body []byte) error // see Endpoint
	out         outbox
	inline      int64 // copyBelow or copyEncrypted

	channels   sync.Pool     // empty channels for pending
	responses  atomic.Uint64 // how many frames were read
	unanswered atomic.Int64  // bytes of the requests that wait for their responses

	mu sync.Mutex
	// pending has the requests without a response, by id; nil after the connection broke. Only the
	// goroutine that removes a channel may send on it or close it, so it gets one frame at most.
	pending map[uint64]chan Frame
	nextID  uint64
	done    chan struct{} // closed when the connection broke
}

// NewConn returns a connection that has sent nothing yet.
func NewConn(nc net.Conn, pool *bytepool.Pool, decodeError func(body []byte) error) *Conn {
	inline := int64(copyBelow)
	if _, ok := nc.(syscall.Conn); !ok {
		inline = copyEncrypted
	}
	return &Conn{
		nc: nc, pool: pool, decodeError: decodeError, out: outbox{nc: nc, pool: pool}, inline: inline,
		pending: map[uint64]chan Frame{}, done: make(chan struct{}),
	}
}

// ReadResponses distributes responses until the connection breaks.
func (c *Conn) ReadResponses() {
	r := bufio.NewReaderSize(c.nc, 64<<10)
	for {
		f, err := ReadFrame(r, c.pool, MaxFrame)
		if err != nil {
			break
		}
		c.responses.Add(1)
		c.mu.Lock()
		ch := c.pending[f.ID]
		delete(c.pending, f.ID)
		c.mu.Unlock()
		if ch == nil {
			c.pool.Put(f.Body)
			continue
		}
		ch <- f
	}
	c.Close()
}

// Free returns the body of a response to the pool.
func (c *Conn) Free(body []byte) { c.pool.Put(body) }

// ResponseCount returns how many frames the connection has read.
func (c *Conn) ResponseCount() uint64 { return c.responses.Load() }

// Close closes the connection, and fails its requests. It may be called again.
func (c *Conn) Close() {
	c.mu.Lock()
	waiting := c.pending
	c.pending = nil
	c.mu.Unlock()
	if waiting == nil {
		return
	}
	_ = c.nc.Close() // its error adds nothing to that of the failed read or write
	close(c.done)
	for _, ch := range waiting {
		close(ch)
	}
}

// Request sends a frame of body followed by records, and returns the body of the response. The
// caller returns that to the pool. If the connection breaks, the error is ErrUnreachable.
func (c *Conn) Request(ctx context.Context, typ Type, body []byte, records *log.Slice) ([]byte, error) {
	ch, reused := c.channels.Get().(chan Frame)
	if !reused {
		ch = make(chan Frame, 1)
	}
	c.mu.Lock()
	if c.pending == nil {
		c.mu.Unlock()
		return nil, ErrUnreachable
	}
	c.nextID++
	id := c.nextID
	c.pending[id] = ch
	c.mu.Unlock()
	size := int64(len(body))
	if records != nil {
		size += records.Bytes
	}
	c.unanswered.Add(size)
	defer c.unanswered.Add(-size)
	if err := c.write(typ, id, body, records); err != nil {
		c.Close()
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	select {
	case f, answered := <-ch:
		if !answered {
			return nil, ErrUnreachable
		}
		c.channels.Put(ch)
		return c.responseBody(f, typ)
	case <-ctx.Done():
		c.mu.Lock()
		delete(c.pending, id)
		c.mu.Unlock()
		return nil, ctx.Err()
	}
}

func (c *Conn) write(typ Type, id uint64, body []byte, records *log.Slice) error {
	size := FrameHeaderLen + len(body)
	var tail int64
	if records != nil {
		tail = records.Bytes
	}
	inline := tail > 0 && tail < c.inline
	room := size
	if inline {
		room += int(tail)
	}
	buf := c.pool.Get(room)
	PutFrameHeader(buf, typ, id, len(body)+int(tail))
	copy(buf[FrameHeaderLen:], body)
	buf = buf[:size]
	if inline {
		var err error
		if buf, err = records.AppendTo(buf); err != nil {
			c.pool.Put(buf)
			return fmt.Errorf("read entries to replicate: %w", err)
		}
	}
	if tail > 0 && !inline {
		return c.out.writeNow(buf, records)
	}
	return c.out.write(buf)
}

func (c *Conn) responseBody(f Frame, request Type) ([]byte, error) {
	switch {
	case f.Type == request|FrameResponse:
		return f.Body, nil
	case f.Type == frameError && len(f.Body) > 0:
		return nil, c.decodeError(f.Body)
	}
	return nil, fmt.Errorf("%w: response of type %#x", ErrMalformed, f.Type)
}

// maxFirstAnswer bounds what a node that was only just dialled can make this one read: its hello,
// its answer to a request to join, or the plan of a recovery, which can name all partitions.
const maxFirstAnswer = 32 << 20

// RoundTrip sends a frame of the greeting, and reads its response.
func (c *Conn) RoundTrip(typ Type, body []byte) ([]byte, error) {
	if err := c.write(typ, 0, body, nil); err != nil {
		return nil, err
	}
	return c.answer(typ)
}

// answer reads the next frame as the response to a request. It is for connections without
// ReadResponses.
func (c *Conn) answer(request Type) ([]byte, error) {
	f, err := ReadFrame(c.nc, c.pool, maxFirstAnswer)
	if err != nil {
		return nil, err
	}
	return c.responseBody(f, request)
}
