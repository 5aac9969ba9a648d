package amqp

import (
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"balsa/internal/netio"
	"balsa/protocol/amqp"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
)

const (
	// closeTimeout is how long a client has to answer connection.close.
	closeTimeout = time.Second
	// leaveTimeout is how long a client has to leave after close-ok, as in RabbitMQ. amqplib writes its
	// backlog of messages behind connection.close.
	leaveTimeout = 30 * time.Second
	// finishTimeout bounds how long a closing connection waits for room on a full disk, and for its
	// client to read.
	finishTimeout = queue.DefaultPatience + 5*time.Second
)

// conn is the connection of a client.
type conn struct {
	server *Server
	socket *netio.Accepted
	id     routing.Holder
	frames amqp.Reader     // used by the reader only
	alive  context.Context // ends when the socket is closed
	cut    context.CancelFunc

	session // does not change once opened is set

	mu        sync.Mutex // guards the fields below
	progress  sync.Cond  // memory was freed, or a goroutine has ended
	opened    bool       // from the end of the handshake until close-ok
	closing   bool       // the last frame was sent
	failed    bool       // the node has closed it because of a failure: see isFailure
	output    output
	channels  map[uint16]*channel
	executors int                  // goroutines of channels
	exclusive map[string]struct{}  // topics of its exclusive queues
	storing   map[string]*consumer // by topic: see storeAhead
	blockedBy int                  // outboxes that wait for disk space
	memory

	releaseLease func() // nil: see keepLease
}

func newConn(s *Server, socket *netio.Accepted) *conn {
	c := &conn{server: s, socket: socket, id: s.newHolder(), channels: map[uint16]*channel{}}
	c.frames = amqp.Reader{Source: c, Limit: maxHandshakeFrame}
	c.progress.L = &c.mu
	c.alive, c.cut = context.WithCancel(s.life)
	context.AfterFunc(c.alive, socket.Cut)
	return c
}

// Read reads from the socket. A client that is silent for two heartbeat timeouts counts as dead.
func (c *conn) Read(p []byte) (int, error) {
	if c.heartbeat > 0 {
		_ = c.socket.Conn.SetReadDeadline(time.Now().Add(2 * c.heartbeat)) // the read fails, too
	}
	return c.socket.Read(p)
}

func (c *conn) serve() {
	defer c.cut()
	asked := false
	if c.handshake() {
		defer c.watchLogin()()
		asked = c.readLoop()
	}
	late := time.AfterFunc(finishTimeout, c.cut)
	defer late.Stop()
	c.release()
	if asked {
		c.reply(0, &amqp.ConnectionCloseOK{})
	}
	c.finishOutput()
	if asked && late.Stop() {
		c.awaitEOF()
	}
	_ = c.socket.Conn.Close() // ends TLS in order; the socket may be cut already
}

// awaitEOF lets the client close the socket first, as RabbitMQ does. Clients take an EOF right behind
// close-ok for a lost connection, and some would reconnect.
func (c *conn) awaitEOF() {
	c.mu.Lock()
	c.opened = false
	c.mu.Unlock()
	defer context.AfterFunc(c.server.stopping, func() { time.AfterFunc(closeTimeout, c.cut) })()
	_ = c.socket.Conn.SetReadDeadline(time.Now().Add(leaveTimeout)) // the read fails, too
	c.discardInput()
}

// readLoop handles frames until the connection ends. It returns true if the client waits for
// close-ok.
func (c *conn) readLoop() (asked bool) {
	for {
		f, err := c.frames.Next()
		if err != nil {
			c.readFailed(err)
			return false
		}
		var cmd command
		var fault *amqp.Error
		if f.Type == amqp.FrameMethod {
			cmd.method, cmd.id, fault = amqp.DecodeMethod(f.Payload)
		}
		switch cmd.method.(type) {
		case *amqp.ConnectionClose:
			return true
		case *amqp.ConnectionCloseOK:
			return false
		}
		if fault == nil {
			fault = c.handleFrame(f, &cmd)
		}
		if fault != nil {
			c.fail(fault, cmd.id)
		}
	}
}

func (c *conn) readFailed(err error) {
	if fault, ok := errors.AsType[*amqp.Error](err); ok {
		c.fail(fault, 0)
		c.discardInput()
		return
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		c.server.notice("an AMQP client has missed its heartbeats", "peer", c.address(), "timeout", c.heartbeat)
	}
	c.cut()
}

// discardInput reads until the socket is closed. With unread bytes, closing would reset the
// connection, and the client might lose the last frame.
func (c *conn) discardInput() {
	for buffer := make([]byte, amqp.MinFrameSize); ; {
		if _, err := c.socket.Read(buffer); err != nil {
			return
		}
	}
}

// handleFrame handles a frame. cmd has its method, if it is a method frame.
func (c *conn) handleFrame(f amqp.Frame, cmd *command) *amqp.Error {
	c.mu.Lock()
	ch, closing := c.channels[f.Channel], c.closing
	c.mu.Unlock()
	switch {
	case closing, f.Type == amqp.FrameHeartbeat && f.Channel == 0:
		return nil
	case f.Type == amqp.FrameHeartbeat, f.Channel == 0 && cmd.method == nil:
		return amqp.Errorf(amqp.UnexpectedFrame, "a frame of type %d on channel %d", f.Type, f.Channel)
	case f.Channel == 0:
		return c.handleMethod(cmd.method)
	case ch != nil:
		return ch.handleFrame(f, cmd)
	}
	switch cmd.method.(type) {
	case *amqp.ChannelOpen:
		cmd.id = 0 // RabbitMQ names no method at the limit
		return c.openChannel(f.Channel)
	case *amqp.ChannelCloseOK: // both sides have closed at once
		return nil
	case *amqp.ChannelClose:
		c.reply(f.Channel, &amqp.ChannelCloseOK{})
		return nil
	}
	return amqp.Errorf(amqp.ChannelError, "expected 'channel.open'")
}

func (c *conn) handleMethod(m amqp.Method) *amqp.Error {
	update, ok := m.(*amqp.ConnectionUpdateSecret)
	if !ok {
		return amqp.Errorf(amqp.ChannelError, "unexpected method in connection state running")
	}
	if !c.isOpen() {
		if _, err := c.server.Password(c.alive, c.caller, c.userName, update.Secret); err != nil {
			return amqp.Errorf(amqp.NotAllowed, "New secret was refused")
		}
	}
	c.reply(0, &amqp.ConnectionUpdateSecretOK{})
	return nil
}

// fail closes the connection with an error. Any goroutine may call it.
func (c *conn) fail(reason *amqp.Error, cause amqp.MethodID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failLocked(reason, cause)
}

// failLocked is fail for a caller that holds c.mu.
func (c *conn) failLocked(reason *amqp.Error, cause amqp.MethodID) {
	if c.closing {
		return
	}
	c.server.notice("closing an AMQP connection", "peer", c.address(), "reason", reason)
	c.send(0, &amqp.ConnectionClose{Close: reason.Close(cause)})
	c.closing, c.failed = true, isFailure(reason)
	c.progress.Broadcast()
	time.AfterFunc(closeTimeout, c.cut)
}

// release ends the channels, after the methods that they have received. Then it deletes the
// exclusive queues.
func (c *conn) release() {
	c.mu.Lock()
	for _, ch := range c.channels {
		ch.enqueue(command{run: ch.release})
	}
	for c.executors > 0 {
		c.progress.Wait()
	}
	for _, ch := range c.channels {
		ch.forget()
	}
	c.countReserved(-c.reserved) // of unfinished messages
	topics := slices.Sorted(maps.Keys(c.exclusive))
	if c.exclusive = nil; c.releaseLease != nil {
		defer c.releaseLease()
	}
	c.mu.Unlock()
	c.awaitListing(topics...)
	var ops []routing.Operation
	for _, topic := range topics {
		if q := c.server.state().Queue(topic); q != nil && q.Exclusive == c.id {
			ops = append(ops, routing.Operation{Verb: routing.Expire, Entry: q})
		}
	}
	c.server.cleanUp(ops)
}

func (c *conn) address() string { return c.socket.Conn.RemoteAddr().String() }
