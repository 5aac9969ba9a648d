package raft

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"balsa/internal/bytepool"
	"balsa/internal/wire"
)

const (
	// greetTimeout bounds the time until a caller has said who it is, and proved it.
	greetTimeout = 5 * time.Second
	// maxHello bounds the first frame of a caller.
	maxHello = 1 << 10
	// anonymous is the incarnation of a caller that is no member, and asks one question. See askOnce.
	anonymous = 1
	// anyNode is the node that such a caller expects.
	anyNode = -1
)

// hello is the first frame in each direction of a connection.
type hello struct {
	from, to    int32 // the sender, and the node that it expects at the other end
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
	err = decodeMessage(body, &h)
	return h, err
}

// greet sends the first frame of a connection, and returns the hello of the other node.
func (c *conn) greet(h hello) (hello, error) {
	body, err := c.roundTrip(frameHello, wire.Append(nil, &h))
	if err != nil {
		return hello{}, err
	}
	return decodeHello(body)
}

// greet sends the hello of a new connection to a node, and checks the answer. The caller sets the deadline.
func (e *endpoint) greet(nc net.Conn, to int32, class uint8) (*conn, hello, error) {
	c := newConn(nc, e.pool, e.decodeError)
	answer, err := c.greet(hello{
		from: e.node, to: to, class: class, mark: markCall, incarnation: e.incarnation, cluster: e.cluster(),
	})
	if err != nil {
		return nil, hello{}, err
	}
	if answer.from != to {
		return nil, hello{}, fmt.Errorf("node %d answers at the address of node %d", answer.from, to)
	}
	return c, answer, answer.checkMark(markAnswer)
}

// askOnce sends one call over a new connection, as an anonymous caller. It returns the id of the node
// that answered, or -1, and the answer.
func askOnce(ctx context.Context, nc net.Conn, node int32, call []byte, decodeError func([]byte) error,
) (int32, []byte, error) {
	deadline, ok := ctx.Deadline()
	if !ok {
		deadline = time.Now().Add(greetTimeout)
	}
	if err := nc.SetDeadline(deadline); err != nil {
		return anyNode, nil, err
	}
	giveUp := func() { _ = nc.SetDeadline(time.Now()) }
	defer context.AfterFunc(ctx, giveUp)()
	greeting := time.AfterFunc(greetTimeout, giveUp)
	var pool bytepool.Pool
	c := newConn(nc, &pool, decodeError)
	who, err := c.greet(hello{from: node, to: anyNode, class: classControl, incarnation: anonymous})
	if greeting.Stop(); err != nil {
		return anyNode, nil, fmt.Errorf("greet %s: %w", nc.RemoteAddr(), err)
	}
	if err := c.write(frameCall, 1, call, nil); err != nil {
		return who.from, nil, fmt.Errorf("call node %d: %w", who.from, err)
	}
	body, err := c.answer(frameCall)
	return who.from, body, err
}

// greet learns which node calls, and answers its hello.
func (in *accepted) greet() error {
	e := in.endpoint
	f, err := in.readGreeting(frameHello, maxHello)
	if err != nil {
		return fmt.Errorf("read hello: %w", err)
	}
	h, err := decodeHello(f.body)
	if err == nil {
		err = in.admit(h)
	}
	if err != nil {
		in.respond(f, nil, err)
		return err
	}
	in.caller = h
	answer := hello{from: e.node, to: h.from, class: h.class, incarnation: e.incarnation}
	if h.incarnation != anonymous {
		answer.mark, answer.cluster = markAnswer, e.cluster()
	}
	in.respond(f, wire.Append(nil, &answer), nil)
	return nil
}

// admit returns an error if the caller must not send requests to this node.
func (in *accepted) admit(h hello) error {
	e := in.endpoint
	if h.to != e.node && h.to != anyNode {
		return fmt.Errorf("caller wants node %d, this is node %d", h.to, e.node)
	}
	if h.from < 0 {
		return fmt.Errorf("%w: node id %d", errFrame, h.from)
	}
	if e.identify != nil {
		if err := e.identify(in.nc, h.from); err != nil {
			return err
		}
	}
	if own := e.cluster(); own != "" && h.cluster != "" && h.cluster != own {
		// The metadata and the coordinator shards have the same ids in every cluster. Without this
		// check one cluster could overwrite the logs of another.
		return fmt.Errorf("node %d has the data of cluster %s, but node %d that of cluster %s",
			h.from, h.cluster, e.node, own)
	}
	if h.incarnation == anonymous {
		return nil
	}
	return h.checkMark(markCall)
}
