package netio

import (
	"crypto/x509"
	"net"
)

// Accepted is a connection that the listener for clients hands to the server of another protocol. It
// has passed the limits on connections, and the TLS handshake.
type Accepted struct {
	Conn        net.Conn          // for writes and deadlines
	Host        string            // in Kafka's notation: /127.0.0.1
	Certificate *x509.Certificate // of the client, verified; nil: it has shown none
	// Read reads from Conn.
	Read func([]byte) (int, error)
	// Authenticated lifts the limits for newcomers, and counts the connection for a user of package
	// bounds. It fails at the user's limit. The goroutine that reads calls it once.
	Authenticated func(user string) error
	// Cut closes the connection at once.
	Cut func()
}
