package sqs

import (
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"time"

	"balsa/internal/httpserver"
)

// ServerConfig describes the HTTP server of a Handler.
type ServerConfig struct {
	Handler *Handler
	Sockets []net.Listener // at least one
	TLS     *tls.Config    // nil: connections are not encrypted
	// Connections returns how many connections there may be at once, and how many of one address. It
	// is called for each new connection.
	Connections func() (all, perIP int)
	// Overrides returns other limits for single addresses. It may be nil.
	Overrides func() map[netip.Addr]int
	Idle      time.Duration // after which an unused connection is closed
	Logger    *slog.Logger
}

const (
	headerTime     = 10 * time.Second                  // for a TLS handshake, and for the headers of a request
	exchangeTime   = bodyTime + callTime + time.Minute // from the headers to the end of the response
	maxHeaderBytes = 64 << 10
)

// NewServer returns the server of a Handler. Its Shutdown answers calls that wait for messages at once,
// and stops the Handler.
func NewServer(c ServerConfig) *httpserver.Server {
	protocols := &http.Protocols{}
	protocols.SetHTTP1(true)
	server := &http.Server{
		Handler: c.Handler, Protocols: protocols, TLSConfig: c.TLS, ReadHeaderTimeout: headerTime, WriteTimeout: exchangeTime,
		IdleTimeout: c.Idle, MaxHeaderBytes: maxHeaderBytes, ErrorLog: slog.NewLogLogger(c.Logger.Handler(), slog.LevelDebug),
	}
	server.RegisterOnShutdown(c.Handler.stop)
	return httpserver.New(httpserver.Config{
		HTTP: server, TLS: c.TLS != nil, Sockets: c.Sockets, Connections: c.Connections, Overrides: c.Overrides,
		// The buffer of a body is larger than its bytes. Unfinished ones must leave memory for the others.
		UnfinishedBytes: c.Handler.config.Limits.BodyBytes * 5 / 8, Stopped: c.Handler.Stop,
	})
}
