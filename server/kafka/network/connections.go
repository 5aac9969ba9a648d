package network

import (
	"balsa/protocol/kafkaerr"
	"balsa/server/kafka/handler"
)

// Connection describes an open connection of a client.
type Connection struct {
	handler.Peer

	Address  string // host:port of the client
	Received int64  // bytes
}

// Disconnect resets all open connections, without waiting for their requests.
func (l *Listener) Disconnect() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.conns {
		c.resetIfIsolated(kafkaerr.ErrIsolated)
		c.cut()
	}
}

// Clients returns the open connections whose TLS handshake is done, in no order.
func (l *Listener) Clients() []Connection {
	l.mu.Lock()
	defer l.mu.Unlock()
	open := make([]Connection, 0, len(l.conns))
	for c := range l.conns {
		if session := c.opened.Load(); session != nil {
			open = append(open, Connection{Peer: session.Peer(), Address: c.peer, Received: c.received()})
		}
	}
	return open
}
