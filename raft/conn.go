package raft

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
	classControl = 0 // heartbeats and votes
	classData    = 1 // small appends; calls use this class and all later ones
	classBulk    = 2 // the first of the classes for large appends and positions
	linkClasses  = 4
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
	copyEncrypted = firstRead - 64<<10
)

// conn is one outgoing connection. Any number of goroutines send requests, and one reads the
// responses.
type conn struct {
	nc          net.Conn
	pool        *bytepool.Pool
	decodeError func(body []byte) error // see endpoint
	out         outbox
	inline      int64 // copyBelow or copyEncrypted

	channels   sync.Pool     // empty channels for pending
	responses  atomic.Uint64 // how many frames were read
	unanswered atomic.Int64  // bytes of the requests that wait for their responses

	mu sync.Mutex
	// pending has the requests without a response, by id; nil after the connection broke. Only the
	// goroutine that removes a channel may send on it or close it, so it gets one frame at most.
	pending map[uint64]chan frame
	nextID  uint64
	done    chan struct{} // closed when the connection broke
}

// newConn returns a connection that has sent nothing yet.
func newConn(nc net.Conn, pool *bytepool.Pool, decodeError func(body []byte) error) *conn {
	inline := int64(copyBelow)
	if _, ok := nc.(syscall.Conn); !ok {
		inline = copyEncrypted
	}
	return &conn{
		nc: nc, pool: pool, decodeError: decodeError, out: outbox{nc: nc, pool: pool}, inline: inline,
		pending: map[uint64]chan frame{}, done: make(chan struct{}),
	}
}

// readResponses distributes responses until the connection breaks.
func (c *conn) readResponses() {
	r := bufio.NewReaderSize(c.nc, 64<<10)
	for {
		f, err := readFrame(r, c.pool, maxFrame)
		if err != nil {
			break
		}
		c.responses.Add(1)
		c.mu.Lock()
		ch := c.pending[f.id]
		delete(c.pending, f.id)
		c.mu.Unlock()
		if ch == nil {
			c.pool.Put(f.body)
			continue
		}
		ch <- f
	}
	c.close()
}

// free returns the body of a response to the pool.
func (c *conn) free(body []byte) { c.pool.Put(body) }

// responseCount returns how many frames the connection has read.
func (c *conn) responseCount() uint64 { return c.responses.Load() }

// close closes the connection, and fails its requests. It may be called again.
func (c *conn) close() {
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

// request sends a frame of body followed by records, and returns the body of the response. The
// caller returns that to the pool. If the connection breaks, the error is errUnreachable.
func (c *conn) request(ctx context.Context, typ frameType, body []byte, records *log.Slice) ([]byte, error) {
	ch, reused := c.channels.Get().(chan frame)
	if !reused {
		ch = make(chan frame, 1)
	}
	c.mu.Lock()
	if c.pending == nil {
		c.mu.Unlock()
		return nil, errUnreachable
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
		c.close()
		return nil, fmt.Errorf("%w: %w", errUnreachable, err)
	}
	select {
	case f, answered := <-ch:
		if !answered {
			return nil, errUnreachable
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

func (c *conn) write(typ frameType, id uint64, body []byte, records *log.Slice) error {
	size := frameHeaderLen + len(body)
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
	putFrameHeader(buf, typ, id, len(body)+int(tail))
	copy(buf[frameHeaderLen:], body)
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

func (c *conn) responseBody(f frame, request frameType) ([]byte, error) {
	switch {
	case f.typ == request|frameResponse:
		return f.body, nil
	case f.typ == frameError && len(f.body) > 0:
		return nil, c.decodeError(f.body)
	}
	return nil, fmt.Errorf("%w: response of type %#x", errFrame, f.typ)
}

// maxFirstAnswer bounds what a node that was only just dialled can make this one read: its hello,
// its answer to a request to join, or the plan of a recovery, which can name all partitions.
const maxFirstAnswer = 32 << 20

// roundTrip sends a frame of the greeting, and reads its response.
func (c *conn) roundTrip(typ frameType, body []byte) ([]byte, error) {
	if err := c.write(typ, 0, body, nil); err != nil {
		return nil, err
	}
	return c.answer(typ)
}

// answer reads the next frame as the response to a request. It is for connections without
// readResponses.
func (c *conn) answer(request frameType) ([]byte, error) {
	f, err := readFrame(c.nc, c.pool, maxFirstAnswer)
	if err != nil {
		return nil, err
	}
	return c.responseBody(f, request)
}
