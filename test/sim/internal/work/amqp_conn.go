package work

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"balsa/internal/timers"
	"balsa/protocol/amqp"
	"balsa/test/internal/history"
)

const (
	heartbeatSeconds = 4
	heartbeat        = heartbeatSeconds * time.Second
	frameMax         = 16 << 10
)

// amqpConn is a connection with one channel at a time. Its methods are for one goroutine. After an
// error it is closed, and err stays.
type amqpConn struct {
	client *Client
	node   int32
	socket net.Conn
	stop   context.CancelFunc
	inbox  chan incoming
	err    error

	channel string // names the open channel in the history
	// pushed gets deliveries and confirms, while the client waits for any frame.
	pushed func(incoming)
}

// incoming is a method of the broker with its content, or the error that ends the connection.
type incoming struct {
	method     amqp.Method
	properties amqp.Properties
	body       []byte
	at         time.Duration
	err        error
}

var errDropped = errors.New("the client has dropped the connection")

// dialAMQP connects to any node, and opens a channel. The caller calls drop.
func (c *Client) dialAMQP() *amqpConn {
	life, stop := context.WithCancel(c.Ctx)
	node := pick(c.Cluster.Nodes()...)
	conn := &amqpConn{client: c, node: node.ID, stop: stop, inbox: make(chan incoming, 32)}
	ctx, cancel := context.WithTimeout(life, 2*time.Second)
	defer cancel()
	if conn.socket, conn.err = c.dial(ctx, "tcp", node.AMQP); conn.err != nil {
		return conn
	}
	c.note(history.Event{Op: history.Other, Label: fmt.Sprint("connect to node ", node.ID), Offset: -1})
	context.AfterFunc(life, func() { _ = conn.socket.Close() })
	go conn.readAll(life)
	conn.write([]byte(amqp.ProtocolHeader))
	conn.answer()
	conn.sendOn(0, &amqp.ConnectionStartOK{
		Mechanism: "PLAIN", Response: "\x00guest\x00guest", Locale: "en_US",
		Properties: amqp.Table{}.With("capabilities", amqp.Table{}.With("consumer_cancel_notify", true)),
	})
	conn.answer()
	tuning := amqp.Tuning{ChannelMax: 1, FrameMax: frameMax, Heartbeat: heartbeatSeconds}
	conn.sendOn(0, &amqp.ConnectionTuneOK{Tuning: tuning})
	conn.sendOn(0, &amqp.ConnectionOpen{VHost: "/"})
	go timers.Every(life, heartbeat/2, func() { _, _ = conn.socket.Write(amqp.AppendHeartbeat(nil)) })
	conn.answer()
	conn.openChannel()
	return conn
}

func (c *amqpConn) openChannel() {
	c.channel = c.client.newID()
	c.call(&amqp.ChannelOpen{})
}

func (c *amqpConn) fail(err error) {
	if c.err == nil && err != nil {
		c.err = err
		c.stop()
	}
}

// drop closes the socket without a word.
func (c *amqpConn) drop() {
	c.fail(errDropped)
	c.stop()
}

func (c *amqpConn) write(frames []byte) {
	if c.err == nil {
		_, err := c.socket.Write(frames)
		c.fail(err)
	}
}

func (c *amqpConn) sendOn(channel uint16, m amqp.Method) { c.write(amqp.AppendMethod(nil, channel, m)) }

// call sends methods on the channel, and waits for the answer to each.
func (c *amqpConn) call(methods ...amqp.Method) {
	for _, m := range methods {
		c.sendOn(1, m)
		c.answer()
	}
}

func (c *amqpConn) answer() {
	for c.err == nil && !c.next() {
	}
}

// poll handles the methods that have arrived.
func (c *amqpConn) poll() {
	for c.err == nil && len(c.inbox) > 0 {
		c.next()
	}
}

// next waits for a method, and reports whether it is an answer. It has no timeout: a broker that
// sends heartbeats must answer in the end.
func (c *amqpConn) next() (answers bool) {
	var in incoming
	select {
	case in = <-c.inbox:
	case <-c.client.Ctx.Done():
		in.err = c.client.Ctx.Err()
	}
	if c.fail(in.err); c.err != nil {
		return false
	}
	switch m := in.method.(type) {
	case *amqp.ConnectionClose:
		c.fail(fmt.Errorf("connection.close: %s", m.Text))
	case *amqp.ChannelClose:
		c.fail(fmt.Errorf("channel.close: %s", m.Text))
	case *amqp.BasicCancel:
		c.fail(fmt.Errorf("%s: basic.cancel, although nobody has deleted the queue", history.Malformed))
	case *amqp.BasicDeliver, *amqp.BasicAck, *amqp.BasicNack:
		c.pushed(in)
	case *amqp.BasicGetOK:
		c.pushed(in)
		return true
	default:
		return true
	}
	return false
}

func (c *amqpConn) readAll(life context.Context) {
	frames := amqp.Reader{Source: bufio.NewReader(c.socket), Limit: frameMax}
	for failed := false; !failed; {
		var in incoming
		in.err = c.read(&frames, &in)
		in.at, failed = c.client.History.Now(), in.err != nil
		select {
		case c.inbox <- in:
		case <-life.Done():
			return
		}
	}
}

// read reads a method with its content.
func (c *amqpConn) read(frames *amqp.Reader, in *incoming) error {
	var size uint64
	for complete := false; !complete; {
		_ = c.socket.SetReadDeadline(time.Now().Add(2 * heartbeat)) // the read fails, too
		f, err := frames.Next()
		if err != nil {
			return err
		}
		var malformed *amqp.Error
		switch f.Type {
		case amqp.FrameMethod:
			in.method, _, malformed = amqp.DecodeMethod(f.Payload)
			switch in.method.(type) {
			case *amqp.BasicDeliver, *amqp.BasicGetOK:
			default:
				complete = true
			}
		case amqp.FrameHeader:
			size, malformed = amqp.DecodeHeader(f.Payload, &in.properties)
			complete = size == 0
		case amqp.FrameBody:
			in.body = append(in.body, f.Payload...)
			complete = uint64(len(in.body)) >= size
		}
		if malformed != nil {
			return fmt.Errorf("%s: %w", history.Malformed, malformed)
		}
	}
	return nil
}

// sessions runs a writer's sessions, each on a new connection, until the writer ends.
func (c *Client) sessions(session func(*amqpConn)) {
	for c.next() {
		conn := c.dialAMQP()
		if conn.err == nil {
			session(conn)
			c.complain("session", conn.err)
		} else if int(conn.node) <= c.Plan.Nodes { // an added node does not listen at once
			c.complain("connect", conn.err)
		}
		c.done(conn.err)
		conn.drop()
	}
}

// goesOn waits until the next operation of a session is due. It returns false if the session must
// end.
func (c *amqpConn) goesOn() bool { return c.err == nil && !c.client.proving && c.client.next() }
