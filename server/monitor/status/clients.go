package status

import (
	"context"
	"fmt"
	"strings"

	"balsa/internal/human"
	"balsa/internal/safetext"
	"balsa/internal/wire"
	"balsa/raft"
	"balsa/server/console"
	"balsa/server/kafka/gateway"
	"balsa/server/node/peer"
)

// maxClientText limits each text that a client says about itself, in bytes. A client id can have
// 32 KiB, and one message lists all clients of a node.
const maxClientText = 256

// Clients returns the connections of Kafka and AMQP clients to this node.
func (n *Node) Clients() []console.Connection {
	cut := func(text string) string { return text[:min(len(text), maxClientText)] }
	var all []console.Connection
	for _, c := range n.config.Kafka.Clients() {
		all = append(all, console.Connection{
			ClientID: cut(c.ClientID), User: cut(c.User), Address: c.Address, Listener: c.Listener,
			Software: cut(strings.TrimSpace(c.Name + " " + c.Version)), Received: c.Received,
		})
	}
	for _, c := range n.config.AMQP.Connections() {
		listener := "AMQP, vhost " + safetext.Line(c.VHost) + ", " + human.Plural(int64(c.Channels), "channel")
		if n := len(c.Consumers); n > 0 {
			listener += ", " + human.Plural(int64(n), "consumer")
		}
		if c.Unacked > 0 {
			listener += fmt.Sprintf(", %d unacknowledged", c.Unacked)
		}
		if c.Blocked {
			listener += ", blocked"
		}
		all = append(all, console.Connection{
			ClientID: cut(c.Name), User: cut(c.Caller.Principal.Name), Address: c.Address, Listener: listener,
			Software: cut(c.Product), Received: -1,
		})
	}
	return all
}

// ClientsOfOthers implements console.Config.OtherConnections.
func (n *Node) ClientsOfOthers(ctx context.Context) (byNode map[int32][]console.Connection, silent []int32) {
	byNode = map[int32][]console.Connection{}
	record := func(node raft.NodeID, clients clientList, err error) {
		if err != nil {
			silent = append(silent, int32(node))
			return
		}
		byNode[int32(node)] = clients
	}
	peer.CallEach(ctx, n.config.Peers, n.config.Nodes.Brokers(), connectionsService, peer.Empty{}, record)
	return byNode, silent
}

// tellClients answers the console of another node, which has checked the rights of its user.
func (n *Node) tellClients(context.Context, raft.NodeID, peer.Empty) (clientList, error) {
	if !n.config.Trusted {
		return nil, gateway.ErrUntrusted
	}
	return n.Clients(), nil
}

const connectionsService peer.Service[peer.Empty, clientList] = peer.Connections

// clientList has the connections of clients to one node.
type clientList []console.Connection

// Fields implements wire.Message.
func (l *clientList) Fields(f *wire.Fields) {
	const leastBytes = 6 // of a connection: one for each field
	f.Version(1)
	wire.List(f, (*[]console.Connection)(l), leastBytes, func(c *console.Connection) {
		f.Str(&c.ClientID)
		f.Str(&c.User)
		f.Str(&c.Address)
		f.Str(&c.Listener)
		f.Str(&c.Software)
		wire.Int(f, &c.Received)
	})
}
