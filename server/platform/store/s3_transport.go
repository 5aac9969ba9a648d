package store

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"balsa/internal/netio"
	"balsa/internal/timers"
	"balsa/log/vfs"
)

const (
	idleConnections = 64
	// idleTimeout is below Amazon's 20 s, because a PUT on a closed connection cannot be repeated.
	idleTimeout = 15 * time.Second
	retryPause  = 50 * time.Millisecond
	// maxErrorBody limits how much of a 404's body is read.
	maxErrorBody = 16 << 10
)

// newHTTPTransport speaks HTTP/1.1 only: parallel ranges are faster on connections of their own.
// profileBundle is the ca_bundle of the profile, or "".
func newHTTPTransport(profileBundle string) (*http.Transport, error) {
	t := &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         dial,
		TLSHandshakeTimeout: stallLimit,
		MaxIdleConnsPerHost: idleConnections,
		IdleConnTimeout:     idleTimeout,
		DisableCompression:  true,
	}
	file, source, roots := os.Getenv("AWS_CA_BUNDLE"), "AWS_CA_BUNDLE", x509.NewCertPool()
	if file == "" && profileBundle != "" {
		file, source = profileBundle, "ca_bundle of the profile"
		if system, err := x509.SystemCertPool(); err == nil { // the profile may be meant for another store
			roots = system
		}
	}
	if file == "" {
		return t, nil
	}
	text, err := vfs.OS{}.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", source, err)
	}
	t.TLSClientConfig = &tls.Config{RootCAs: roots}
	if !t.TLSClientConfig.RootCAs.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("%s: %s has no certificate: want the PEM format", source, file)
	}
	return t, nil
}

// dial opens a connection that ends with a reset, also when the process is killed. versitygw takes
// an orderly end in the middle of an unsigned PUT for the end of the body, and stores the part.
func dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: stallLimit}).DialContext(ctx, network, address)
	if err == nil {
		netio.DiscardOnClose(conn)
	}
	return conn, err
}

// transport counts requests, ends those that stall, and repeats a read or a delete once.
type transport struct {
	below    http.RoundTripper
	counters *counters
}

func (t *transport) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.attempt(request)
	reset := errors.Is(err, syscall.ECONNRESET) || errors.Is(err, io.EOF)
	repeatable := request.Method != http.MethodPut && request.Method != http.MethodPost
	if repeatable && (reset || err == nil && response.StatusCode == http.StatusServiceUnavailable) {
		if err == nil {
			_ = response.Body.Close()
		}
		if !timers.Sleep(request.Context(), retryPause) {
			return nil, request.Context().Err()
		}
		response, err = t.attempt(request)
	}
	if err == nil && request.Method == http.MethodDelete && response.Header.Get("X-Amz-Delete-Marker") == "true" {
		t.counters.deleteMarkers.Add(1)
	}
	if err == nil && response.StatusCode == http.StatusNotFound && request.Method != http.MethodHead {
		return checkNotFound(response)
	}
	return response, err
}

// checkNotFound refuses a 404 that is no error of S3. The client would take the 404 of any web
// server or load balancer as proof that the object does not exist.
func checkNotFound(response *http.Response) (*http.Response, error) {
	text, err := io.ReadAll(io.LimitReader(response.Body, maxErrorBody))
	_ = response.Body.Close()
	if err != nil {
		return nil, err
	}
	if !bytes.Contains(text, []byte("<Code>")) {
		return nil, fmt.Errorf("%w: the answer 404 does not come from an S3 store: check the endpoint, "+
			"its port and the path style", ErrSettings)
	}
	response.Body = io.NopCloser(bytes.NewReader(text))
	return response, nil
}

func (t *transport) count(request *http.Request) {
	switch {
	case request.Method == http.MethodPut, request.Method == http.MethodPost:
		t.counters.puts.Add(1)
	case request.Method == http.MethodDelete:
		t.counters.deletes.Add(1)
	case request.URL.Query().Has("list-type"):
		t.counters.lists.Add(1)
	default:
		t.counters.gets.Add(1)
	}
}

func (t *transport) attempt(request *http.Request) (*http.Response, error) {
	t.count(request)
	ctx, cancel := context.WithCancelCause(request.Context())
	stall := func() {
		cancel(fmt.Errorf("%w for %v: check it and the network", errStalled, stallLimit))
	}
	// net/http may read the request's body after the response has come, which restarts this timer.
	var answered atomic.Bool
	sending := time.AfterFunc(stallLimit, func() {
		if !answered.Load() {
			stall()
		}
	})
	request = request.WithContext(ctx)
	if request.Body != nil && request.Body != http.NoBody {
		request.Body = sentBody{request.Body, sending}
	}
	response, err := t.below.RoundTrip(request)
	answered.Store(true)
	sending.Stop()
	if err != nil {
		err = stallOr(ctx, err)
		cancel(nil)
		return nil, err
	}
	receiving := time.AfterFunc(stallLimit, stall)
	receiving.Stop()
	response.Body = &receivedBody{body: response.Body, watchdog: receiving, ctx: ctx, cancel: cancel}
	return response, nil
}

// stallOr returns the watchdog's error if the watchdog has ended the request, else err.
func stallOr(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); errors.Is(cause, errStalled) {
		return cause
	}
	return err
}

// sentBody takes each read as progress, because net/http reads when the socket has room.
type sentBody struct {
	io.ReadCloser
	watchdog *time.Timer
}

func (b sentBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.watchdog.Reset(stallLimit)
	return n, err
}

// receivedBody runs its watchdog only during a read, because a slow caller is no stalled store.
type receivedBody struct {
	body     io.ReadCloser
	watchdog *time.Timer
	ctx      context.Context
	cancel   context.CancelCauseFunc
}

func (b *receivedBody) Read(p []byte) (int, error) {
	b.watchdog.Reset(stallLimit)
	n, err := b.body.Read(p)
	b.watchdog.Stop()
	if err != nil && err != io.EOF { //nolint:errorlint // only a bare io.EOF is the end
		err = stallOr(b.ctx, err)
	}
	return n, err
}

func (b *receivedBody) Close() error {
	defer b.cancel(nil)
	b.watchdog.Reset(stallLimit)
	defer b.watchdog.Stop()
	return b.body.Close()
}
