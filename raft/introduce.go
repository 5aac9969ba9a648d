package raft

import (
	"context"
	"fmt"
	"net"
	"time"

	"balsa/internal/wire"
)

// Introduce calls a service on a node of which only the address is known. nc is a new connection to
// the node's peer listener, and node is the caller. It returns the id of the node that answered,
// and the answer. The connection stays open but cannot be used again.
func Introduce(ctx context.Context, nc net.Conn, node NodeID, service uint8, payload []byte) (NodeID, []byte, error) {
	deadline, ok := ctx.Deadline()
	if !ok {
		deadline = time.Now().Add(greetTimeout)
	}
	if err := nc.SetDeadline(deadline); err != nil {
		return NoNode, nil, err
	}
	giveUp := func() { _ = nc.SetDeadline(time.Now()) }
	defer context.AfterFunc(ctx, giveUp)()
	greeting := time.AfterFunc(greetTimeout, giveUp)
	var pool buffers
	c := newConn(nc, &pool)
	who, err := c.greet(hello{from: node, to: NoNode, class: classControl, incarnation: anonymous})
	if greeting.Stop(); err != nil {
		return NoNode, nil, fmt.Errorf("greet %s: %w", nc.RemoteAddr(), err)
	}
	if err := c.write(frameCall, 1, append([]byte{service}, payload...), nil); err != nil {
		return who.from, nil, fmt.Errorf("call node %d: %w", who.from, err)
	}
	body, err := c.answer(frameCall)
	return who.from, body, err
}

// maxFirstAnswer bounds what a node that was only just dialled can make this one read: its hello,
// its answer to a request to join, or the plan of a recovery, which can name all partitions.
const maxFirstAnswer = 32 << 20

// greet sends the first frame of a connection, and returns the hello of the other node.
func (c *conn) greet(h hello) (hello, error) {
	body, err := c.roundTrip(frameHello, wire.Append(nil, &h))
	if err != nil {
		return hello{}, err
	}
	return decodeHello(body)
}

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
	return responseBody(f, request)
}
