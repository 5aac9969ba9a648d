package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/safetext"
)

// loginHook notices that a broker closes connections without an answer. It does so if it wants a
// user, but the client takes it for one that has died, and tries again. So once is no proof.
type loginHook struct {
	hangUps atomic.Int32
	closed  func()
}

// OnBrokerRead implements kgo.HookBrokerRead.
func (h *loginHook) OnBrokerRead(_ kgo.BrokerMetadata, _ int16, _ int, _, _ time.Duration, err error) {
	if isHangUp(err) && h.hangUps.Add(1) == 2 {
		go h.closed()
	}
}

// isHangUp reports whether the broker has closed the connection. The error depends on whether the
// client has written to it meanwhile.
func isHangUp(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// wantedLogin returns the SASL mechanisms of the listener at an address, or nil if it takes no
// users.
func (c connector) wantedLogin(ctx context.Context, address string) []string {
	ctx, cancel := context.WithTimeout(ctx, probePatience)
	defer cancel()
	conn, err := c.open(ctx, address)
	if err != nil {
		return nil
	}
	defer func() { _ = conn.Close() }()
	var mechanisms []string
	err = within(ctx, conn, func() error {
		mechanisms, err = askMechanisms(conn)
		return err
	})
	if err != nil {
		return nil
	}
	return mechanisms
}

// askMechanisms asks for a mechanism that does not exist. The broker refuses it, and its answer
// lists the supported mechanisms.
func askMechanisms(conn net.Conn) ([]string, error) {
	const largest = 1 << 16
	request := kmsg.NewPtrSASLHandshakeRequest()
	request.Version, request.Mechanism = 1, "?"
	if _, err := conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, request, 1)); err != nil {
		return nil, err
	}
	var head [8]byte // length and correlation id
	if _, err := io.ReadFull(conn, head[:]); err != nil {
		return nil, err
	}
	length := binary.BigEndian.Uint32(head[:4])
	if length < 4 || length > largest {
		return nil, errNotKafka
	}
	body := make([]byte, length-4)
	if _, err := io.ReadFull(conn, body); err != nil {
		return nil, err
	}
	response := kmsg.NewPtrSASLHandshakeResponse()
	response.Version = request.Version
	if err := response.ReadFrom(body); err != nil {
		return nil, err
	}
	return response.SupportedMechanisms, nil
}

// loginError explains why a broker that answers does not serve this user. It returns nil if the
// login is not the cause. Old brokers close the connection where others send an error.
func (c connector) loginError(ctx context.Context, id *identity, address string, err error) error {
	from := ""
	if id.profile != "" {
		from = " (profile " + id.profile + ")"
	}
	if errors.Is(err, kerr.SaslAuthenticationFailed) {
		return id.refused(address, from)
	}
	noUsers := errors.Is(err, kerr.IllegalSaslState)
	if !noUsers && !isHangUp(err) && !errors.Is(err, kerr.UnsupportedSaslMechanism) {
		return nil
	}
	wanted := c.wantedLogin(ctx, address)
	switch {
	case !c.login && wanted == nil:
		return nil
	case !c.login:
		return failf("name one with --as USER, or a profile with --profile NAME", "%s wants a user (%s)", address, strings.Join(wanted, ", "))
	case noUsers || wanted == nil:
		return failf("leave out --as or add `--profile none`, or use the port of a listener with SASL", "%s takes no users, and you connect as %s%s", address, id.user, from)
	case !slices.Contains(wanted, id.mechanism):
		return failf("choose one of them with --mechanism", "%w", &mechanismError{address, id.mechanism, wanted})
	}
	return id.refused(address, from)
}

func (id *identity) refused(address, from string) error {
	return &commandError{
		err:  fmt.Errorf("%s refuses user %s%s: the name or the password is wrong: %w", address, id.user, from, kerr.SaslAuthenticationFailed),
		hint: "an administrator sets a new password with `balsa user password " + safetext.Arguments(id.user) + "`", code: exitFailed,
	}
}

// mechanismError says that a listener does not offer the mechanism of a login.
type mechanismError struct {
	address, tried string
	offered        []string
}

func (e *mechanismError) Error() string {
	return fmt.Sprintf("%s does not take a login by %s, only by %s", e.address, e.tried, strings.Join(e.offered, ", "))
}
