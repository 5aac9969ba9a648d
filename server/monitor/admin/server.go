package admin

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"time"

	"balsa/internal/httpserver"
)

// Config describes the admin port.
type Config struct {
	Sockets []net.Listener // at least one
	TLS     *tls.Config    // nil: connections are not encrypted
	// Checks returns the state of the node for /readyz. It must not block.
	Checks func() []Check
	// Stuck returns why only a restart can help the node, or "". /livez fails then. It may be nil.
	Stuck func() string
	// Withdrawn returns why the node has taken itself out of service, or "". /livez?require=service fails
	// then. It may be nil.
	Withdrawn func() string
	// Metrics answers /metrics.
	Metrics http.Handler
	Gate    Gate
	// Root answers all paths that have no page here. Nil: a list of the pages.
	Root http.Handler
	// Only answers all paths, in place of the pages above. May be nil.
	Only   http.Handler
	Logger *slog.Logger
}

const (
	maxConnections = 256
	// maxPerIP leaves room for the probes, whatever a single client does.
	maxPerIP        = maxConnections / 2
	maxHeaderBytes  = 64 << 10
	unfinishedBytes = 32 << 20         // of requests that are arriving, and of answers that are leaving
	headerTime      = 10 * time.Second // for a TLS handshake, and for the headers of a request
	idleTime        = 2 * time.Minute  // longer than the usual interval between two scrapes
)

// New returns the server of the admin port. Its Shutdown ends the contexts of all requests, so that
// pages that wait for news do not delay it.
func New(c Config) *httpserver.Server {
	running, stop := context.WithCancel(context.Background())
	// There is no WriteTimeout, because a profile takes as long as it is asked to, and pages may wait
	// for news.
	server := &http.Server{
		Handler: c.Only, TLSConfig: c.TLS, ReadHeaderTimeout: headerTime, IdleTimeout: idleTime,
		MaxHeaderBytes: maxHeaderBytes,
		BaseContext:    func(net.Listener) context.Context { return running },
		ErrorLog:       slog.NewLogLogger(c.Logger.Handler(), slog.LevelDebug),
	}
	if c.Only == nil {
		server.Handler = pages(&c)
	}
	server.RegisterOnShutdown(stop)
	sockets := slices.Clone(c.Sockets)
	for i := range sockets {
		if c.TLS != nil {
			sockets[i] = redirectingSocket{sockets[i]}
		}
	}
	return httpserver.New(httpserver.Config{
		HTTP: server, TLS: c.TLS != nil, Sockets: sockets, Connections: func() (all, perIP int) { return maxConnections, maxPerIP },
		UnfinishedBytes: unfinishedBytes,
	})
}
