package stores

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"sync"
	"testing"
	"time"

	"balsa/internal/timers"
)

// Faults says how a Proxy fails. The zero value passes everything on.
type Faults struct {
	// Outage breaks all connections, and refuses new ones.
	Outage bool
	// Hang holds each request until the next Set without Hang. Then the request goes on.
	Hang bool
	// Delay holds each request for this long.
	Delay time.Duration
	// Unavailable is the share of requests, from 0 to 1, that get a 503. They are evenly spaced.
	Unavailable float64
	// DropPuts confirms each PUT, and does not pass it on.
	DropPuts bool
}

// Proxy is a reverse proxy before an S3 store. All methods may be called concurrently.
type Proxy struct {
	// Store is the store as it is reached through the proxy.
	Store

	t       testing.TB
	address string
	forward *httputil.ReverseProxy

	mu       sync.Mutex // guards the fields below
	faults   Faults
	server   *http.Server  // nil during an outage
	listener net.Listener  // the server's
	released chan struct{} // closed when a hang ends; nil without a hang
	owed     float64       // the 503s that are due
	counts   map[string]int
}

// NewProxy starts a proxy that ends with the test.
func NewProxy(t testing.TB, s Store) *Proxy {
	t.Helper()
	target, err := url.Parse(s.Endpoint)
	if err != nil || s.Endpoint == "" {
		t.Fatalf("the store %s has the endpoint %q: want a URL", s.Location, s.Endpoint)
	}
	p := &Proxy{Store: s, t: t, address: fmt.Sprint("127.0.0.1:", freePorts(t, 1)[0]), counts: map[string]int{}}
	p.Endpoint = "http://" + p.address
	transport := &http.Transport{MaxIdleConnsPerHost: 64, DisableCompression: true}
	p.forward = &httputil.ReverseProxy{
		// The header Host stays, because the signature covers it.
		Rewrite:   func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = target.Scheme, target.Host },
		Transport: transport,
		ErrorLog:  slog.NewLogLogger(slog.DiscardHandler, slog.LevelError),
	}
	p.Set(Faults{})
	t.Cleanup(func() {
		p.Set(Faults{Outage: true})
		transport.CloseIdleConnections()
	})
	return p
}

// Set replaces the faults.
func (p *Proxy) Set(f Faults) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.faults, p.owed = f, 0
	switch {
	case f.Outage && p.server != nil:
		_ = p.server.Close()
		_ = p.listener.Close() // Serve may not have got it yet
		p.server = nil
	case !f.Outage && p.server == nil:
		listener, err := net.Listen("tcp", p.address)
		if err != nil {
			p.t.Errorf("start the proxy: %v", err)
			return
		}
		server := &http.Server{Handler: http.HandlerFunc(p.serve)}
		p.server, p.listener = server, listener
		go func() { _ = server.Serve(listener) }() // ends with the next outage
	}
	switch {
	case f.Hang && p.released == nil:
		p.released = make(chan struct{})
	case !f.Hang && p.released != nil:
		close(p.released)
		p.released = nil
	}
}

// Counts returns how many requests have arrived, by HTTP method. A list is a GET.
func (p *Proxy) Counts() map[string]int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.counts)
}

// admit counts a request and waits out a hang. It returns the faults from then on, and whether the
// request gets a 503.
func (p *Proxy) admit(ctx context.Context, method string) (f Faults, unavailable bool) {
	p.mu.Lock()
	p.counts[method]++
	released := p.released
	p.mu.Unlock()
	if released != nil {
		select {
		case <-released:
		case <-ctx.Done():
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.owed += p.faults.Unavailable; p.owed >= 1 {
		p.owed--
		return p.faults, true
	}
	return p.faults, false
}

func (p *Proxy) serve(w http.ResponseWriter, r *http.Request) {
	f, unavailable := p.admit(r.Context(), r.Method)
	switch {
	case f.Outage, f.Delay > 0 && !timers.Sleep(r.Context(), f.Delay), r.Context().Err() != nil:
		panic(http.ErrAbortHandler) // a return would answer with 200
	case unavailable:
		_, _ = io.Copy(io.Discard, r.Body)
		w.WriteHeader(http.StatusServiceUnavailable)
		_, _ = io.WriteString(w, "<Error><Code>SlowDown</Code><Message>Please reduce your request rate.</Message></Error>")
	case f.DropPuts && r.Method == http.MethodPut:
		_, _ = io.Copy(io.Discard, r.Body)
		w.Header().Set("ETag", `"00000000000000000000000000000000"`)
		if r.Header.Get("X-Amz-Copy-Source") != "" {
			_, _ = io.WriteString(w, "<CopyObjectResult></CopyObjectResult>")
		}
	default:
		p.forward.ServeHTTP(w, r)
	}
}
