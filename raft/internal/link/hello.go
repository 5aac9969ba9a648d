package link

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
	// Anonymous is the incarnation of a caller that is no member, and asks one question. See AskOnce.
	Anonymous = 1
	// anyNode is the node that such a caller expects.
	anyNode = -1
)

// Hello is the first frame in each direction of a connection.
type Hello struct {
	From, To    int32 // the sender, and the node that it expects at the other end
	Class       uint8
	Mark        uint8  // MarkCall or markAnswer; 0 in both directions if the caller is anonymous
	Incarnation uint64 // a random number for each start of the sender's process
	Cluster     string // the id of the sender's cluster; empty if unknown, or if the caller is anonymous
}

// The mark of a hello shows that its sender is recent enough to run beside this node. It shares a byte
// with the class, because nothing can follow the cluster's id. A node that is too old echoes that byte,
// so each direction has its own mark.
const (
	MarkCall   = 0x80
	markAnswer = 0x60
	markBits   = MarkCall | markAnswer
)

// checkMark returns an error if the sender of a hello is too old. Both nodes log it.
func (h *Hello) checkMark(want uint8) error {
	if h.Mark&want == want {
		return nil
	}
	return fmt.Errorf("node %d runs balsa 0.4 or earlier, and node %d runs beside only 0.6 or later: "+
		"upgrade all nodes one release at a time, or stop all nodes and upgrade them together", h.From, h.To)
}

const helloMagic = 0x62616c31 // "bal1": the protocol and its version

// Fields implements wire.Message.
func (h *Hello) Fields(f *wire.Fields) {
	magic := uint32(helloMagic)
	if wire.Fixed32(f, &magic); magic != helloMagic {
		f.Fail(errors.New("not a balsa peer"))
	}
	wire.Fixed32(f, &h.From)
	wire.Fixed32(f, &h.To)
	class := h.Class | h.Mark
	if wire.Byte(f, &class); f.Reading() {
		h.Class, h.Mark = class&^markBits, class&markBits
	}
	wire.Fixed64(f, &h.Incarnation)
	cluster := []byte(h.Cluster)
	if f.Rest(&cluster); f.Reading() {
		h.Cluster = string(cluster)
	}
}

// DecodeHello decodes the body of a FrameHello, or of its response.
func DecodeHello(body []byte) (h Hello, err error) {
	err = Decode(body, &h)
	return h, err
}

// Greet sends the first frame of a connection, and returns the hello of the other node.
func (c *Conn) Greet(h Hello) (Hello, error) {
	body, err := c.RoundTrip(FrameHello, wire.Append(nil, &h))
	if err != nil {
		return Hello{}, err
	}
	return DecodeHello(body)
}

// Greet sends the hello of a new connection to a node, and checks the answer. The caller sets the deadline.
func (e *Endpoint) Greet(nc net.Conn, to int32, class uint8) (*Conn, Hello, error) {
	c := NewConn(nc, e.Pool, e.DecodeError)
	answer, err := c.Greet(Hello{
		From: e.Node, To: to, Class: class, Mark: MarkCall, Incarnation: e.Incarnation, Cluster: e.Cluster(),
	})
	if err != nil {
		return nil, Hello{}, err
	}
	if answer.From != to {
		return nil, Hello{}, fmt.Errorf("node %d answers at the address of node %d", answer.From, to)
	}
	return c, answer, answer.checkMark(markAnswer)
}

// AskOnce sends one call over a new connection, as an anonymous caller. It returns the id of the node
// that answered, or -1, and the answer.
func AskOnce(ctx context.Context, nc net.Conn, node int32, call []byte, decodeError func([]byte) error,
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
	c := NewConn(nc, &pool, decodeError)
	who, err := c.Greet(Hello{From: node, To: anyNode, Class: ClassControl, Incarnation: Anonymous})
	if greeting.Stop(); err != nil {
		return anyNode, nil, fmt.Errorf("greet %s: %w", nc.RemoteAddr(), err)
	}
	if err := c.write(FrameCall, 1, call, nil); err != nil {
		return who.From, nil, fmt.Errorf("call node %d: %w", who.From, err)
	}
	body, err := c.answer(FrameCall)
	return who.From, body, err
}

// greet learns which node calls, and answers its hello.
func (in *Inbound) greet() error {
	e := in.endpoint
	f, err := in.ReadGreeting(FrameHello, maxHello)
	if err != nil {
		return fmt.Errorf("read hello: %w", err)
	}
	h, err := DecodeHello(f.Body)
	if err == nil {
		err = in.admit(h)
	}
	if err != nil {
		in.Respond(f, nil, err)
		return err
	}
	in.Caller = h
	answer := Hello{From: e.Node, To: h.From, Class: h.Class, Incarnation: e.Incarnation}
	if h.Incarnation != Anonymous {
		answer.Mark, answer.Cluster = markAnswer, e.Cluster()
	}
	in.Respond(f, wire.Append(nil, &answer), nil)
	return nil
}

// admit returns an error if the caller must not send requests to this node.
func (in *Inbound) admit(h Hello) error {
	e := in.endpoint
	if h.To != e.Node && h.To != anyNode {
		return fmt.Errorf("caller wants node %d, this is node %d", h.To, e.Node)
	}
	if h.From < 0 {
		return fmt.Errorf("%w: node id %d", ErrMalformed, h.From)
	}
	if e.Identify != nil {
		if err := e.Identify(in.nc, h.From); err != nil {
			return err
		}
	}
	if own := e.Cluster(); own != "" && h.Cluster != "" && h.Cluster != own {
		if h.To == e.Node && h.Incarnation != Anonymous && e.Claimed != nil {
			e.Claimed(h.From)
		}
		// The metadata and the coordinator shards have the same ids in every cluster. Without this
		// check one cluster could overwrite the logs of another.
		return fmt.Errorf("node %d has the data of cluster %s, but node %d that of cluster %s",
			h.From, h.Cluster, e.Node, own)
	}
	if h.Incarnation == Anonymous {
		return nil
	}
	return h.checkMark(MarkCall)
}
