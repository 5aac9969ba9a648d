package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"

	"balsa/internal/netio"
	"balsa/raft"
	"balsa/server/platform"
)

// Dialer connects to other brokers. Its zero value uses the operating system's network, without TLS.
type Dialer struct {
	TLS     *TLS
	Connect platform.Dial
}

// Dial connects to the peer port of a broker. node is raft.NoNode if only the address is known.
func (d Dialer) Dial(ctx context.Context, address string, node raft.NodeID) (net.Conn, error) {
	t := d.TLS
	nc, err := d.Connect.TCP(ctx, address)
	if err != nil || t == nil {
		return nc, err
	}
	conn := netio.TLSClient(nc, t.config(&tls.Config{
		InsecureSkipVerify: true, //nolint:gosec // VerifyConnection checks more than the default does
		VerifyConnection: func(state tls.ConnectionState) error {
			return t.judge(address, t.check(state.PeerCertificates, node))
		},
	}))
	err = conn.HandshakeContext(ctx)
	if err == nil {
		return conn, nil
	}
	_ = nc.Close()
	switch {
	case ctx.Err() != nil:
	case t.Required && noTLS(err):
		err = errors.New("the broker does not speak TLS: set peer-tls on every node")
	case noTLS(err):
		t.tell("dialled a broker without TLS, because it does not speak it", address, nil)
		return d.Connect.TCP(ctx, address)
	}
	t.tell("cannot connect to a broker with TLS", address, err)
	return nil, fmt.Errorf("TLS with the broker at %s: %w", address, err)
}

// noTLS reports whether a handshake failed because the other side does not know TLS. It takes the
// first bytes for a frame that is too long, and closes the connection.
func noTLS(err error) bool {
	record := tls.RecordHeaderError{}
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) || errors.As(err, &record)
}
