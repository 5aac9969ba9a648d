package network

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"

	"balsa/internal/netio"
	"balsa/protocol/acl"
	"balsa/server/kafka/handler"
)

// Security says how the clients of a socket connect. The zero value is plaintext without
// authentication.
type Security struct {
	Listener string      // the name of the listener to which the socket belongs
	TLS      *tls.Config // nil: plaintext
	// Principal returns the principal of a client's certificate. An error refuses the client. Nil:
	// certificates name nobody.
	Principal  func(*x509.Certificate) (acl.Principal, error)
	Mechanisms []string // of SASL; nil: clients need not authenticate with it
	// Protocol serves the connections, and authenticates their clients. Nil: they speak Kafka's.
	Protocol func(*netio.Accepted)
	// AnswerHTTP answers the HTTP requests that arrive in place of Kafka's. Nil, or ok false: no answer.
	AnswerHTTP func(client netip.Addr, r *http.Request) (status int, text string, ok bool)
}

// authenticates reports whether clients have to do something before they may send requests.
func (s *Security) authenticates() bool {
	return s.TLS != nil || len(s.Mechanisms) > 0 || s.Protocol != nil
}

var errLate = errors.New("the client did not authenticate in time")

// open does the TLS handshake and opens the session.
func (c *conn) open() error {
	client := handler.Connection{Host: c.ip, Listener: c.security.Listener, Mechanisms: c.security.Mechanisms, Drain: c.drain}
	if c.tls != nil {
		if err := c.tls.Handshake(); err != nil {
			return err
		}
		if shown := c.tls.ConnectionState().PeerCertificates; len(shown) > 0 && c.security.Principal != nil {
			var err error
			if client.Principal, err = c.security.Principal(shown[0]); err != nil {
				return err
			}
			client.Expires = shown[0].NotAfter
		}
	}
	c.begin(client)
	c.greetAuthenticated()
	return nil
}

// logRefused logs why a connection ended before it had a session. Some reasons come from every
// connection of a client with a wrong setting, so they are logged now and then.
func (c *conn) logRefused(err error) {
	level, message, args := slog.LevelInfo, "TLS handshake failed", []any{"reason", err}
	alert, isAlert := errors.AsType[*net.OpError](err)
	switch plain, isPlain := errors.AsType[tls.RecordHeaderError](err); {
	case c.late.Load():
		args = []any{"reason", errLate}
	case isPlain && plain.Conn != nil && c.security.Protocol != nil:
		level, message, args = slog.LevelWarn, "a client speaks plaintext to the AMQP port: use amqps:// there", nil
	case isPlain && plain.Conn != nil:
		level, message = slog.LevelWarn, "a client speaks plaintext to a listener with TLS: set security.protocol=SSL or SASL_SSL there"
		args = nil
	case isAlert && alert.Op == "remote error" && strings.Contains(alert.Error(), "certificate"):
		message = "a client refuses the broker's certificate: does it know the authority, and is the address in the certificate?"
	case errors.Is(err, io.EOF), errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, net.ErrClosed):
		level = slog.LevelDebug // a health check, or the listener closes
	}
	c.notice(level, message, args...)
}

// looksLikeTLS reports whether the first bytes of a connection begin a TLS handshake.
func looksLikeTLS(p []byte) bool { return len(p) >= 3 && p[0] == 0x16 && p[1] == 3 && p[2] <= 4 }

// speaksTLS is logged for a client that speaks TLS to a plaintext listener.
const speaksTLS = "a client speaks TLS to a listener without it: set security.protocol=PLAINTEXT or SASL_PLAINTEXT there"

// needsLogin is logged for a client that does not authenticate at a listener with SASL.
const needsLogin = "a client does not log in to a listener with SASL: set security.protocol=SASL_PLAINTEXT or SASL_SSL there, and a user"
