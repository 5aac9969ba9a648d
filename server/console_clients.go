package server

import (
	"context"
	"strings"

	"balsa/internal/safetext"
	"balsa/raft"
	"balsa/server/config"
	"balsa/server/console"
	"balsa/server/gateway"
	"balsa/server/peer"
)

// maxClientText limits each text that a client says about itself, in bytes. A client id can have
// 32 KiB, and one message lists all clients of a node.
const maxClientText = 256

// ownClients returns the connections of Kafka and AMQP clients to this node.
func (s *Server) ownClients() []console.Connection {
	cut := func(text string) string { return text[:min(len(text), maxClientText)] }
	var all []console.Connection
	for _, c := range s.frontEnds.kafka.Clients() {
		all = append(all, console.Connection{
			ClientID: cut(c.ClientID), User: cut(c.User), Address: c.Address, Listener: c.Listener,
			Software: cut(strings.TrimSpace(c.Name + " " + c.Version)), Received: c.Received,
		})
	}
	for _, c := range s.frontEnds.amqp.Connections() {
		listener := "AMQP, vhost " + safetext.Line(c.VHost)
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

// clientsOfOthers implements console.Config.OtherConnections.
func (s *Server) clientsOfOthers(ctx context.Context) (byNode map[int32][]console.Connection, silent []int32) {
	byNode = map[int32][]console.Connection{}
	record := func(node raft.NodeID, clients clientList, err error) {
		if err != nil {
			silent = append(silent, int32(node))
			return
		}
		byNode[int32(node)] = clients
	}
	peer.CallEach(ctx, s.peers, s.nodes.Brokers(), connectionsService, peer.Empty{}, record)
	return byNode, silent
}

// trustsPeers says whether another node may ask on behalf of a user. With ACLs it must have proved
// that it belongs to the cluster.
func (s *Server) trustsPeers() bool {
	return !s.config.Authorize || s.config.PeerTLSMode() == config.PeerTLSRequired
}

// tellClients answers the console of another node, which has checked the rights of its user.
func (s *Server) tellClients(context.Context, raft.NodeID, peer.Empty) (clientList, error) {
	if !s.trustsPeers() {
		return nil, gateway.ErrUntrusted
	}
	return s.ownClients(), nil
}

const connectionsService peer.Service[peer.Empty, clientList] = peer.Connections

// clientList has the connections of clients to one node.
type clientList []console.Connection

// Fields implements peer.Message.
func (l *clientList) Fields(f *peer.Fields) {
	const leastBytes = 6 // of a connection: one for each field
	f.Version(1)
	peer.List(f, (*[]console.Connection)(l), leastBytes, func(c *console.Connection) {
		f.Str(&c.ClientID)
		f.Str(&c.User)
		f.Str(&c.Address)
		f.Str(&c.Listener)
		f.Str(&c.Software)
		peer.Int(f, &c.Received)
	})
}
