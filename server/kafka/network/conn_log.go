package network

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"balsa/protocol"
	"balsa/server/kafka/handler"
)

const (
	// speaksHTTP is logged for browsers, and for the probes of load balancers.
	speaksHTTP = "a client speaks HTTP to a listener for Kafka's protocol: probes and browsers belong at the admin port"
	// wrongVersion is logged for a client that is refused again with each retry.
	wrongVersion = "a client uses a version of Kafka's protocol that is not served: upgrade it, or remove its fixed protocol version"
)

// looksLikeHTTP reports whether the first bytes of a connection begin an HTTP request. As the length
// of a frame they would stand for more than a gigabyte.
func looksLikeHTTP(p []byte) bool {
	switch string(p[:min(len(p), 4)]) {
	case "GET ", "HEAD", "POST", "PUT ", "OPTI", "PRI ":
		return true
	}
	return false
}

// noticeEvery is the least time between two log lines with the same message.
const noticeEvery = 10 * time.Second

// notice logs a line about the connection. Clients and probes repeat their mistakes, so above the
// level debug each message is logged only now and then.
func (c *conn) notice(level slog.Level, message string, args ...any) {
	skipped, due := 0, true
	if level >= slog.LevelInfo {
		skipped, due = c.listener.notices.Due(message, time.Now(), noticeEvery)
	}
	if !due {
		return
	}
	args = append(args, c.attributes()...)
	if skipped > 0 {
		args = append(args, "times_since_the_last_line", skipped)
	}
	c.listener.logger.Log(context.Background(), level, message, args...)
}

// attributes returns the attributes that name the connection in the log.
func (c *conn) attributes() []any {
	args := []any{"peer", c.peer, "listener", c.security.Listener}
	if c.session != nil {
		if software := c.session.Software(); software.Name != "" {
			args = append(args, "client", software.Name, "client_version", software.Version)
		}
	}
	return args
}

// logOld names a client whose request is answered with an error because of its version.
func (c *conn) logOld(p *handler.Pending) {
	if err := p.TooOld(); err != nil {
		c.notice(slog.LevelWarn, wrongVersion, "reason", err)
	}
}

// logEnd logs why the connection ended. The level is debug unless the client is at fault.
func (c *conn) logEnd(err error) {
	switch {
	case c.encrypted:
		c.notice(slog.LevelWarn, speaksTLS)
	case c.http != nil:
		c.notice(slog.LevelInfo, speaksHTTP)
	case errors.Is(err, handler.ErrNotAuthenticated):
		c.notice(slog.LevelWarn, needsLogin, "reason", err)
	case c.late.Load():
		c.notice(slog.LevelInfo, errLate.Error())
	case errors.Is(err, handler.ErrUnsupportedVersion):
		c.notice(slog.LevelWarn, wrongVersion, "reason", err)
	case errors.Is(err, protocol.ErrMalformed), errors.Is(err, protocol.ErrUnknownAPI), errors.Is(err, protocol.ErrFrameTooLarge),
		errors.Is(err, protocol.ErrFrameTooShort):
		c.notice(slog.LevelInfo, "connection closed", "reason", err)
	case errors.Is(err, errSlow), errors.Is(err, errLongString): // rare, and each client matters
		c.listener.logger.Info("connection closed", append([]any{"reason", err}, c.attributes()...)...)
	default:
		c.notice(slog.LevelDebug, "connection closed", "reason", err)
	}
}
