package main

import (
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
)

// Reasons why an address has no broker, besides the errors of the system.
var (
	errSilent   error = silentError{}
	errNotKafka       = errors.New("the answer is not of the Kafka protocol; is it the port for clients?")
	errHungUp         = errors.New("the connection was closed at once; is it the port for clients?")
)

// silentError is a timeout: the client tries again after it.
type silentError struct{}

func (silentError) Error() string   { return "the connection was accepted, but nothing answers" }
func (silentError) Timeout() bool   { return true }
func (silentError) Temporary() bool { return true }

// advertisedError is the error for an address that a broker advertises.
type advertisedError struct {
	address string
	err     error
}

func (e *advertisedError) Error() string {
	return "the cluster has a broker at " + e.address + ", which cannot be reached from here: " + reason(e.err)
}

func (e *advertisedError) Unwrap() error { return e.err }

const advertisedHint = "`balsa doctor` finds out why; a broker that runs needs an --advertise HOST:PORT that its clients can reach"

// dialError returns an error of the type after which the client tries another broker.
func dialError(address string, err error) error {
	return &net.OpError{Op: "dial", Net: "tcp", Addr: brokerAddress(address), Err: err}
}

// brokerAddress is an address as the user or the cluster wrote it, with the name instead of the IP
// address.
type brokerAddress string

func (brokerAddress) Network() string  { return "tcp" }
func (a brokerAddress) String() string { return string(a) }

// connector makes connections on which a broker has answered.
type connector struct {
	tls *tls.Config // nil: plaintext
	// login says that the client will authenticate. Then it has to begin with a connection on which
	// nothing was sent, because Kafka ends one that sends ApiVersions twice before that.
	login bool
}

func (c connector) connect(ctx context.Context, address string) (net.Conn, error) {
	conn, err := c.open(ctx, address)
	if err != nil {
		return nil, err
	}
	err = within(ctx, conn, func() error { return greetBroker(conn) })
	if err == nil && !c.login {
		return conn, nil
	}
	_ = conn.Close()
	if err == nil {
		return c.open(ctx, address)
	}
	if c.tls == nil && (errors.Is(err, errHungUp) || errors.Is(err, errNotKafka)) && speaksTLS(ctx, address) {
		err = errWantsTLS
	}
	return nil, dialError(address, err)
}

// open connects, with TLS if configured.
func (c connector) open(ctx context.Context, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
	if err != nil || c.tls == nil {
		return conn, err
	}
	secured, err := c.handshake(ctx, conn, address)
	if err != nil {
		_ = conn.Close()
		// The handshake may have used up the time. Another broker waits for the rest of a request.
		if isPlaintext(err) && speaksPlaintext(context.WithoutCancel(ctx), address) {
			err = errNoTLS
		}
		return nil, dialError(address, err)
	}
	return secured, nil
}

func (c connector) handshake(ctx context.Context, conn net.Conn, address string) (net.Conn, error) {
	config := c.tls.Clone()
	var err error
	if config.ServerName, _, err = net.SplitHostPort(address); err != nil {
		return nil, err
	}
	secured := tls.Client(conn, config)
	return secured, within(ctx, conn, func() error { return secured.HandshakeContext(ctx) })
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
		err = errSilent
	}
	return err
}

// greetBroker sends ApiVersions in version 0, which every broker understands, and reads the whole
// answer. The client then uses the connection as if it were new.
func greetBroker(conn net.Conn) error {
	const correlation, largest = 1, 1 << 20
	request := kmsg.NewPtrApiVersionsRequest()
	formatter := kmsg.NewRequestFormatter(kmsg.FormatterClientID("balsa-cli"))
	if _, err := conn.Write(formatter.AppendRequest(nil, request, correlation)); err != nil {
		return fmt.Errorf("send a request: %w", err)
	}
	var head [8]byte // length and correlation id
	if _, err := io.ReadFull(conn, head[:]); err != nil {
		if isHangUp(err) {
			return errHungUp
		}
		return fmt.Errorf("read the answer: %w", err)
	}
	length := binary.BigEndian.Uint32(head[:4])
	if length < 4 || length > largest || binary.BigEndian.Uint32(head[4:]) != correlation {
		return errNotKafka
	}
	if _, err := io.CopyN(io.Discard, conn, int64(length-4)); err != nil {
		return fmt.Errorf("read the answer: %w", err)
	}
	return nil
}

// reason is the text of a dialer's error without the address, which the message has already named.
func reason(err error) string {
	if dial, ok := errors.AsType[*net.OpError](err); ok && dial.Op == "dial" {
		err = dial.Err
	}
	if call, ok := errors.AsType[*os.SyscallError](err); ok {
		err = call.Err
	}
	if lookup, ok := errors.AsType[*net.DNSError](err); ok {
		return "the name " + lookup.Name + " does not resolve: " + lookup.Err
	}
	return oneLine(tlsReason(err))
}
