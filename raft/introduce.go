package raft

import (
	"context"
	"net"

	"balsa/raft/internal/link"
)

// Introduce calls a service on a node of which only the address is known. nc is a new connection to
// the node's peer listener, and node is the caller. It returns the id of the node that answered,
// and the answer. The connection stays open but cannot be used again.
func Introduce(ctx context.Context, nc net.Conn, node NodeID, service uint8, payload []byte) (NodeID, []byte, error) {
	who, answer, err := link.AskOnce(ctx, nc, int32(node), append([]byte{service}, payload...), decodeError)
	return NodeID(who), answer, err
}
