package raft

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"balsa/internal/wire"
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
	copyEncrypted = 4*requestBytes - 64<<10
)

// conn is one outgoing connection. Any number of goroutines send requests, and one reads the
// responses.
type conn struct {
	nc     net.Conn
	pool   *buffers
	out    outbox
	inline int64 // copyBelow or copyEncrypted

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

func newConn(nc net.Conn, pool *buffers) *conn {
	inline := int64(copyBelow)
	if _, ok := nc.(syscall.Conn); !ok {
		inline = copyEncrypted
	}
	return &conn{nc: nc, pool: pool, out: outbox{nc: nc, pool: pool}, inline: inline, pending: map[uint64]chan frame{}, done: make(chan struct{})}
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
// caller returns that to the pool. If the connection breaks, the error is ErrUnreachable.
func (c *conn) request(ctx context.Context, typ frameType, body []byte, records *log.Slice) ([]byte, error) {
	ch, reused := c.channels.Get().(chan frame)
	if !reused {
		ch = make(chan frame, 1)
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
		c.close()
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	select {
	case f, answered := <-ch:
		if !answered {
			return nil, ErrUnreachable
		}
		c.channels.Put(ch)
		return responseBody(f, typ)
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

func responseBody(f frame, request frameType) ([]byte, error) {
	switch {
	case f.typ == request|frameResponse:
		return f.body, nil
	case f.typ == frameError && len(f.body) > 0:
		return nil, decodeError(f.body)
	}
	return nil, fmt.Errorf("%w: response of type %#x", errFrame, f.typ)
}

// hello is the first frame in each direction of a connection.
type hello struct {
	from, to    NodeID // the sender, and the node that it expects at the other end
	class       uint8
	mark        uint8  // markCall or markAnswer; 0 in both directions if the caller is anonymous
	incarnation uint64 // a random number for each start of the sender's process
	cluster     string // the id of the sender's cluster; empty if unknown, or if the caller is anonymous
}

// The mark of a hello shows that its sender is recent enough to run beside this node. It shares a byte
// with the class, because nothing can follow the cluster's id. A node that is too old echoes that byte,
// so each direction has its own mark.
const (
	markCall   = 0x80
	markAnswer = 0x60
	markBits   = markCall | markAnswer
)

// checkMark returns an error if the sender of a hello is too old. Both nodes log it.
func (h *hello) checkMark(want uint8) error {
	if h.mark&want == want {
		return nil
	}
	return fmt.Errorf("node %d runs balsa 0.4 or earlier, and node %d runs beside only 0.5 or later: "+
		"upgrade all nodes to 0.5 first, or stop all nodes and upgrade them together", h.from, h.to)
}

const helloMagic = 0x62616c31 // "bal1": the protocol and its version

// Fields implements wire.Message.
func (h *hello) Fields(f *wire.Fields) {
	magic := uint32(helloMagic)
	if wire.Fixed32(f, &magic); magic != helloMagic {
		f.Fail(errors.New("not a balsa peer"))
	}
	wire.Fixed32(f, &h.from)
	wire.Fixed32(f, &h.to)
	class := h.class | h.mark
	if wire.Byte(f, &class); f.Reading() {
		h.class, h.mark = class&^markBits, class&markBits
	}
	wire.Fixed64(f, &h.incarnation)
	cluster := []byte(h.cluster)
	if f.Rest(&cluster); f.Reading() {
		h.cluster = string(cluster)
	}
}

func decodeHello(body []byte) (h hello, err error) {
	err = decodeBody(body, &h)
	return h, err
}
