// Package amqpclient is a client of AMQP 0-9-1 for tests. It reads only when it is asked to, and sends
// no heartbeats, so a test can also play a client that misbehaves.
package amqpclient

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"testing"
	"time"

	"balsa/protocol/amqp"
)

const (
	// FrameMax is the size of the largest frame.
	FrameMax = 128 << 10
	// channelMax is the number of channels that balsa and RabbitMQ propose.
	channelMax = 2047
	// timeout limits each read and write. No test measures time with it.
	timeout = time.Minute
)

// ErrNacked is the error of a publish that the broker has answered with basic.nack.
var ErrNacked = errors.New("the broker has sent basic.nack")

// Options say how to connect. Only Address is required.
type Options struct {
	Address, VHost string
	User, Password string
	Mechanism      string // default: PLAIN
	TLS            *tls.Config
	Product        string
	Heartbeat      uint16 // in seconds
}

// Conn is a connection that ends with its test. Methods without a channel number use channel 1,
// which is in confirm mode, and is opened again after an error. Methods that return no error fail
// the test. A Conn is not safe for concurrent use.
type Conn struct {
	t          testing.TB
	socket     net.Conn
	frames     amqp.Reader
	open       bool     // channel 1
	deliveries []Answer // that came while Reply waited
}

// Answer is a method from the broker, with its content if it has any.
type Answer struct {
	Method     amqp.Method
	Properties amqp.Properties
	Body       string
}

// Message is a message to publish. It is mandatory.
type Message struct {
	Exchange, Key, Body string
	Headers             amqp.Table
	Properties          map[amqp.Property]string
}

// Frames returns the frames that publish the message on a channel.
func (m Message) Frames(channel uint16) []byte {
	var p amqp.Properties
	for which, value := range m.Properties {
		p.Set(which, value)
	}
	if m.Headers != nil {
		p.SetHeaders(m.Headers)
	}
	b := amqp.AppendMethod(nil, channel, &amqp.BasicPublish{Exchange: m.Exchange, Key: m.Key, Mandatory: true})
	return amqp.AppendContent(b, channel, &p, []byte(m.Body), FrameMax)
}

// Bind returns the method that binds a queue to an exchange.
func Bind(exchange, queue, key string) *amqp.QueueBind {
	return &amqp.QueueBind{Bind: amqp.Bind{Source: exchange, Destination: queue, Key: key}}
}

// Code returns the reply code of an error, or 0 if it has none.
func Code(err error) amqp.Code {
	if e, ok := errors.AsType[*amqp.Error](err); ok {
		return e.Code
	}
	return 0
}

// Connect is Dial for a connection that must open.
func Connect(t testing.TB, o Options) *Conn {
	t.Helper()
	c, err := Dial(t, o)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// Dial opens a connection.
func Dial(t testing.TB, o Options) (*Conn, error) {
	socket, err := net.DialTimeout("tcp", o.Address, timeout)
	if err != nil {
		return nil, err
	}
	return Open(t, socket, o)
}

// Open is Dial for a socket that is connected already.
func Open(t testing.TB, socket net.Conn, o Options) (*Conn, error) {
	if o.TLS != nil {
		socket = tls.Client(socket, o.TLS)
	}
	c := &Conn{t: t, socket: socket, frames: amqp.Reader{Source: socket, Limit: FrameMax}}
	t.Cleanup(c.Drop)
	login := &amqp.ConnectionStartOK{
		Properties: amqp.Table{}.With("capabilities", amqp.Table{}.With("connection.blocked", true)).
			With("product", o.Product),
		Mechanism: cmp.Or(o.Mechanism, "PLAIN"), Response: "\x00" + o.User + "\x00" + o.Password,
	}
	tuning := amqp.Tuning{ChannelMax: channelMax, FrameMax: FrameMax, Heartbeat: o.Heartbeat}
	tune := amqp.AppendMethod(nil, 0, &amqp.ConnectionTuneOK{Tuning: tuning})
	for _, step := range [][]byte{
		[]byte(amqp.ProtocolHeader), amqp.AppendMethod(nil, 0, login),
		amqp.AppendMethod(tune, 0, &amqp.ConnectionOpen{VHost: o.VHost}),
	} {
		c.Write(step)
		if _, err := c.Reply(); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// Drop closes the socket.
func (c *Conn) Drop() { _ = c.socket.Close() }

// Write sends bytes. If that fails, the next read tells why.
func (c *Conn) Write(b []byte) {
	_ = c.socket.SetWriteDeadline(time.Now().Add(timeout))
	_, _ = c.socket.Write(b)
}

// Send sends a method, and waits for nothing.
func (c *Conn) Send(channel uint16, m amqp.Method) { c.Write(amqp.AppendMethod(nil, channel, m)) }

func (c *Conn) next() (a Answer, _ error) {
	_ = c.socket.SetReadDeadline(time.Now().Add(timeout)) // the read fails, too
	f, err := c.frames.Next()
	for err == nil && f.Type == amqp.FrameHeartbeat {
		f, err = c.frames.Next()
	}
	if err != nil {
		return a, err
	}
	var fault *amqp.Error
	if a.Method, _, fault = amqp.DecodeMethod(f.Payload); fault != nil {
		return a, errors.New(fault.Text)
	}
	switch m := a.Method.(type) {
	case *amqp.ConnectionClose:
		c.Send(0, &amqp.ConnectionCloseOK{})
		return a, &amqp.Error{Code: m.Code, Text: m.Text}
	case *amqp.ChannelClose:
		c.Send(f.Channel, &amqp.ChannelCloseOK{})
		c.open = c.open && f.Channel != 1
		return a, &amqp.Error{Code: m.Code, Text: m.Text}
	case *amqp.BasicDeliver, *amqp.BasicGetOK, *amqp.BasicReturn:
		err = c.readContent(&a)
	}
	return a, err
}

func (c *Conn) readContent(a *Answer) error {
	f, err := c.frames.Next()
	if err != nil {
		return err
	}
	size, fault := amqp.DecodeHeader(f.Payload, &a.Properties)
	if fault != nil {
		return errors.New(fault.Text)
	}
	body := make([]byte, 0, size)
	for uint64(len(body)) < size && err == nil {
		f, err = c.frames.Next()
		body = append(body, f.Payload...)
	}
	a.Body = string(body)
	return err
}

// Reply returns the next method other than basic.deliver. If the broker closes a channel or the
// connection, the error is an *amqp.Error.
func (c *Conn) Reply() (Answer, error) {
	for {
		a, err := c.next()
		if _, delivered := a.Method.(*amqp.BasicDeliver); !delivered || err != nil {
			return a, err
		}
		c.deliveries = append(c.deliveries, a)
	}
}

// Delivery returns the next basic.deliver.
func (c *Conn) Delivery() (a Answer, err error) {
	if len(c.deliveries) > 0 {
		a, c.deliveries = c.deliveries[0], c.deliveries[1:]
		return a, nil
	}
	a, err = c.next()
	if _, delivered := a.Method.(*amqp.BasicDeliver); !delivered && err == nil {
		err = fmt.Errorf("got %s, want basic.deliver", amqp.IDOf(a.Method))
	}
	return a, err
}

// CallOn sends methods, each after the reply to the one before. It returns the last reply, or the
// first error.
func (c *Conn) CallOn(channel uint16, methods ...amqp.Method) (a Answer, err error) {
	for _, m := range methods {
		c.Send(channel, m)
		if a, err = c.Reply(); err != nil {
			return a, fmt.Errorf("%s: %w", amqp.IDOf(m), err)
		}
	}
	return a, nil
}

// Call is CallOn for channel 1.
func (c *Conn) Call(methods ...amqp.Method) (Answer, error) {
	if !c.open {
		c.open, methods = true, append([]amqp.Method{&amqp.ChannelOpen{}, &amqp.ConfirmSelect{}}, methods...)
	}
	return c.CallOn(1, methods...)
}

// Do is Call for methods that must succeed.
func (c *Conn) Do(methods ...amqp.Method) Answer {
	c.t.Helper()
	a, err := c.Call(methods...)
	if err != nil {
		c.t.Fatal(err)
	}
	return a
}

// Publish publishes a message, and waits for its confirm. If the broker returns the message, the
// error has the code amqp.NoRoute.
func (c *Conn) Publish(m Message) (outcome error) {
	if _, err := c.Call(); err != nil {
		return err
	}
	for c.Write(m.Frames(1)); ; {
		a, err := c.Reply()
		if err != nil {
			return err
		}
		switch reply := a.Method.(type) {
		case *amqp.BasicReturn:
			outcome = &amqp.Error{Code: reply.Code, Text: reply.Text}
		case *amqp.BasicNack:
			return ErrNacked
		case *amqp.BasicAck:
			return outcome
		}
	}
}

// Drain takes the waiting messages of a queue, and returns their bodies.
func (c *Conn) Drain(queue string) (bodies []string) {
	c.t.Helper()
	for {
		a := c.Do(&amqp.BasicGet{Queue: queue, NoAck: true})
		if _, got := a.Method.(*amqp.BasicGetOK); !got {
			return bodies
		}
		bodies = append(bodies, a.Body)
	}
}
