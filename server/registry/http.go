package registry

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"balsa/internal/httpserver"
	"balsa/protocol/acl"
	"balsa/protocol/rules/registering"
	"balsa/server/access"
	"balsa/server/registry/subjects"
)

// Port describes the registry's HTTP server.
type Port struct {
	Sockets     []net.Listener // at least one
	TLS         *tls.Config    // nil: connections are not encrypted
	Connections int            // at once; one address may have half of them
	// The other fields are those of admin.Gate. Lasts is nil if no client needs a login.
	Identify        func(*http.Request) (_ access.Caller, status int, _ error)
	Lasts           func(user string) context.Context
	Open, Anonymous func(*http.Request) bool
}

const (
	unfinishedBytes = 64 << 20
	maxHeaderBytes  = 64 << 10
	maxLogins       = 4096 // that are remembered

	headerTime = 10 * time.Second
	bodyTime   = 30 * time.Second
	idleTime   = 2 * time.Minute
)

// handler serves the port.
type handler struct {
	*Registry

	port Port
	// logins spares each request the hashing of its password. Its keys are salted hashes of the header.
	logins *lru.Cache[[sha256.Size]byte, login]
	salt   string
}

type login struct {
	principal acl.Principal
	lasts     context.Context // ends with the password
}

// Server returns the server of the registry's port.
func (r *Registry) Server(p Port) *httpserver.Server {
	h := &handler{Registry: r, port: p, salt: rand.Text()}
	h.logins, _ = lru.New[[sha256.Size]byte, login](maxLogins) // it fails only for a size below 1
	protocols := &http.Protocols{}
	protocols.SetHTTP1(true)
	return httpserver.New(httpserver.Config{
		HTTP: &http.Server{
			Handler: h, Protocols: protocols, TLSConfig: p.TLS, MaxHeaderBytes: maxHeaderBytes,
			ReadHeaderTimeout: headerTime, ReadTimeout: bodyTime + callTimeout, WriteTimeout: 2*bodyTime + callTimeout,
			IdleTimeout: idleTime, ErrorLog: slog.NewLogLogger(r.config.Logger.Handler(), slog.LevelDebug),
		},
		TLS: p.TLS != nil, Sockets: p.Sockets, UnfinishedBytes: unfinishedBytes,
		Connections: func() (all, perIP int) { return p.Connections, p.Connections / 2 },
	})
}

// ServeHTTP implements http.Handler.
func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	answer := h.serve(w, r)
	header := w.Header()
	header.Set("Content-Type", contentType(r.Header.Get("Accept")))
	header.Set("Content-Length", strconv.Itoa(len(answer.Body)))
	header.Set("X-Content-Type-Options", "nosniff")
	if answer.Status == http.StatusUnauthorized {
		header.Set("WWW-Authenticate", `Basic realm="balsa", charset="UTF-8"`)
	}
	w.WriteHeader(int(answer.Status))
	_, _ = w.Write(answer.Body) // the client has gone
}

func contentType(accepted string) string {
	const own = "application/vnd.schemaregistry.v1+json"
	if strings.Contains(accepted, "application/json") && !strings.Contains(accepted, own) {
		return "application/json"
	}
	return own
}

func (h *handler) serve(w http.ResponseWriter, r *http.Request) registering.Answer {
	c := &call{method: r.Method, modern: strings.EqualFold(r.Header.Get(registering.AcceptsUnknown), "true")}
	if r.Method == http.MethodHead {
		c.method = http.MethodGet
	}
	// Browsers send this header with each change. Any site could otherwise change a registry on localhost.
	if c.method != http.MethodGet && r.Header.Get("Origin") != "" {
		return encode(nil,
			subjects.Denied.With("The registry takes no changes from web pages: the request has an Origin."))
	}
	var err error
	if c.caller, err = h.identify(r); err != nil {
		return encode(nil, err)
	}
	if r.ContentLength > maxBodyBytes {
		return encode(nil, errLargeBody)
	}
	if r.ContentLength != 0 {
		c.body, err = io.ReadAll(http.MaxBytesReader(w, r.Body, maxBodyBytes))
	}
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return encode(nil, errLargeBody)
	}
	if err != nil {
		return encode(nil, subjects.BadRequest.With("The body is incomplete: %v.", err))
	}
	return h.answer(r.Context(), c, r.URL)
}

func (h *handler) identify(r *http.Request) (access.Caller, error) {
	caller := access.Caller{Principal: acl.Anonymous, Host: "/" + httpserver.ClientHost(r), ClientID: "registry"}
	header := r.Header.Get("Authorization")
	if h.port.Lasts == nil || h.port.Open(r) || header == "" && h.port.Anonymous(r) {
		return caller, nil
	}
	key := sha256.Sum256([]byte(h.salt + header))
	known, ok := h.logins.Get(key)
	if !ok || known.lasts.Err() != nil || httpserver.CheckPasswordPath(r) != nil {
		name, _, _ := r.BasicAuth()
		known.lasts = h.port.Lasts(name) // before the check, so that no change of the password is missed
		user, status, err := h.port.Identify(r)
		if err != nil {
			return caller, subjects.Code(status).With("The registry needs HTTP basic authentication: %v.", err)
		}
		known.principal = user.Principal
		h.logins.Add(key, known)
	}
	caller.Principal = known.principal
	return caller, nil
}
