package connect

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/kafkaerr"
	"balsa/server/platform"
)

// Reasons why an address has no broker, besides the errors of the system.
var (
	ErrSilent   error = silentError{}
	ErrNotKafka       = errors.New("the answer is not of the Kafka protocol; is it the port for clients?")
	ErrHungUp         = errors.New("the connection was closed at once; is it the port for clients?")
)

// silentError is a timeout: the client tries again after it.
type silentError struct{}

func (silentError) Error() string { return "the connection was accepted, but nothing answers" }

func (silentError) Timeout() bool { return true }

func (silentError) Temporary() bool { return true }

// advertisedError is the error for an address that a broker advertises.
type advertisedError struct {
	address string
	err     error
}

func (e *advertisedError) Error() string {
	return "the cluster has a broker at " + e.address + ", which cannot be reached from here: " + DialReason(e.err)
}

func (e *advertisedError) Unwrap() error { return e.err }

// Hint implements cli.UnreachableError.
func (e *advertisedError) Hint() string {
	return "`balsa doctor` finds out why; a broker that runs needs an --advertise HOST:PORT that its clients can reach"
}

// dialError returns an error of the type after which the client tries another broker.
func dialError(address string, err error) error {
	return &net.OpError{Op: "dial", Net: "tcp", Addr: brokerAddress(address), Err: err}
}

// brokerAddress is an address as the user or the cluster wrote it, with the name instead of the IP
// address.
type brokerAddress string

func (brokerAddress) Network() string { return "tcp" }

func (a brokerAddress) String() string { return string(a) }

// Connector makes connections on which a broker has answered.
type Connector struct {
	TLS *tls.Config // nil: plaintext
	// Login says that the client will authenticate. Then it has to begin with a connection on which
	// nothing was sent, because Kafka ends one that sends ApiVersions twice before that.
	Login   bool
	Network platform.Dial // nil: that of the operating system
	// Observer says that a node that is isolated from its cluster will do.
	Observer bool
}

// clientID returns the client id for the connections.
func (c Connector) clientID() string {
	if c.Observer {
		return kafkaerr.ObserverID
	}
	return "balsa-cli"
}

// Connect returns a connection to a broker that has answered.
func (c Connector) Connect(ctx context.Context, address string) (net.Conn, error) {
	conn, err := c.open(ctx, address)
	if err != nil {
		return nil, err
	}
	err = within(ctx, conn, func() error { return c.greet(conn) })
	if err == nil && !c.Login {
		return conn, nil
	}
	_ = conn.Close()
	if err == nil {
		return c.open(ctx, address)
	}
	if errors.Is(err, ErrHungUp) {
		err = cmp.Or(c.isolation(ctx, address), err)
	}
	if c.TLS == nil && (errors.Is(err, ErrHungUp) || errors.Is(err, ErrNotKafka)) && c.speaksTLS(ctx, address) {
		err = ErrWantsTLS
	}
	return nil, dialError(address, err)
}

// open connects, with TLS if configured.
func (c Connector) open(ctx context.Context, address string) (net.Conn, error) {
	conn, err := c.Network.TCP(ctx, address)
	if err != nil || c.TLS == nil {
		return conn, err
	}
	secured, err := c.handshake(ctx, conn, address)
	if err != nil {
		_ = conn.Close()
		// The handshake may have used up the time. Another broker waits for the rest of a request.
		if isPlaintext(err) && c.speaksPlaintext(context.WithoutCancel(ctx), address) {
			err = ErrNoTLS
		}
		return nil, dialError(address, err)
	}
	return secured, nil
}

func (c Connector) handshake(ctx context.Context, conn net.Conn, address string) (net.Conn, error) {
	config := c.TLS.Clone()
	var err error
	if config.ServerName, _, err = net.SplitHostPort(address); err != nil {
		return nil, err
	}
	secured := tls.Client(conn, config)
	return secured, within(ctx, conn, func() error { return secured.HandshakeContext(ctx) })
}

// probe lets talk use a connection of its own, for at most probeTimeout.
func (c Connector) probe(ctx context.Context, address string, talk func(net.Conn) error) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	conn, err := c.open(ctx, address)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	return within(ctx, conn, func() error { return talk(conn) })
}

// within runs a conversation that ends when the context does. A broker that says nothing until then
// is silent.
func within(ctx context.Context, conn net.Conn, talk func() error) error {
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
	err := talk()
	if !stop() && err == nil { // the deadline is set, or will be
		err = os.ErrDeadlineExceeded
	}
	if errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded) {
		err = ErrSilent
	}
	return err
}

// greet sends ApiVersions in version 0, which every broker understands, and reads the whole answer.
// The client then uses the connection as if it were new.
func (c Connector) greet(conn net.Conn) error {
	_, err := exchange(conn, c.clientID(), kmsg.NewPtrApiVersionsRequest())
	return err
}

// exchange sends a request and returns the body of the answer, whose header must have no tags.
func exchange(conn net.Conn, clientID string, request kmsg.Request) ([]byte, error) {
	const correlation, largest = 1, 1 << 20
	formatter := kmsg.NewRequestFormatter(kmsg.FormatterClientID(clientID))
	if _, err := conn.Write(formatter.AppendRequest(nil, request, correlation)); err != nil {
		return nil, fmt.Errorf("send a request: %w", err)
	}
	var head [8]byte // length and correlation id
	if _, err := io.ReadFull(conn, head[:]); err != nil {
		if IsHangUp(err) {
			return nil, ErrHungUp
		}
		return nil, fmt.Errorf("read the answer: %w", err)
	}
	length := binary.BigEndian.Uint32(head[:4])
	if length < 4 || length > largest || binary.BigEndian.Uint32(head[4:]) != correlation {
		return nil, ErrNotKafka
	}
	body := make([]byte, length-4)
	if _, err := io.ReadFull(conn, body); err != nil {
		return nil, fmt.Errorf("read the answer: %w", err)
	}
	return body, nil
}

// DialReason is the text of a dialer's error without the address, which the message has already named.
func DialReason(err error) string {
	if dial, ok := errors.AsType[*net.OpError](err); ok && dial.Op == "dial" {
		err = dial.Err
	}
	if call, ok := errors.AsType[*os.SyscallError](err); ok {
		err = call.Err
	}
	if lookup, ok := errors.AsType[*net.DNSError](err); ok {
		return "the name " + lookup.Name + " does not resolve: " + lookup.Err
	}
	return cli.OneLine(TLSReason(err))
}
