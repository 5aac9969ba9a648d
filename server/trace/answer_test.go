package trace

import (
	"compress/gzip"
	"crypto/tls"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"balsa/internal/testenv"
	"balsa/server/config"
)

// partlyRejected is an ExportTraceServiceResponse that rejects three spans.
const partlyRejected = "\x0a\x0b\x08\x03\x12\x07too old"

func TestRejectedSpansAreDropped(t *testing.T) {
	tracer, logged := newTracer(t, DefaultLimits(), func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(partlyRejected)) })
	produce(tracer, traced(t, 2), 0)
	tracer.send(t.Context())
	if got := tracer.Counts(); got != (Counts{Sent: 1, Dropped: 3}) || len(tracer.spans) != 0 || !strings.Contains(logged.String(), "too old") {
		t.Errorf("%+v, %d spans wait, %s", got, len(tracer.spans), logged)
	}
}

func FuzzRejected(f *testing.F) {
	for _, seed := range []string{"", "{}", "\x0a\x00", partlyRejected, partlyRejected[:5]} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, response []byte) {
		if r, ok := errors.AsType[*rejection](rejected(response)); ok && r.spans <= 0 {
			t.Errorf("%d spans are rejected", r.spans)
		}
	})
}

type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func TestBusyCollectorGetsFewerAttempts(t *testing.T) {
	for retryAfter, want := range map[string][2]int{"": {7, 11}, "50": {3, 3}, "Sat, 01 Jan 2000 01:00:00 GMT": {1, 1}} {
		synctest.Test(t, func(t *testing.T) {
			tracer, err := New(Config{
				Endpoint: "http://collector.invalid", Getenv: func(string) string { return "" }, Limits: DefaultLimits(), Logger: slog.New(slog.DiscardHandler),
			})
			if err != nil {
				t.Fatal(err)
			}
			attempts := make(chan struct{}, 200)
			tracer.exporter.client.Transport = roundTrip(func(*http.Request) (*http.Response, error) {
				attempts <- struct{}{}
				return &http.Response{StatusCode: http.StatusTooManyRequests, Header: http.Header{"Retry-After": {retryAfter}}, Body: http.NoBody}, nil
			})
			produce(tracer, traced(t, 1), 0)
			go tracer.Run(t.Context(), "")
			time.Sleep(2 * time.Minute)
			if n := len(attempts); n < want[0] || n > want[1] {
				t.Errorf("Retry-After %q: %d attempts in two minutes, want %d to %d", retryAfter, n, want[0], want[1])
			}
		})
	}
}

func TestVariablesForTracesComeFirst(t *testing.T) {
	got := make(chan string, 1)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if _, err := gzip.NewReader(r.Body); err != nil {
			t.Error(err)
		}
		got <- r.URL.Path + " " + r.Header.Get("Team") + " " + r.Header.Get("Content-Encoding") + " " + r.TLS.PeerCertificates[0].Subject.CommonName
	}))
	server.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	server.StartTLS()
	defer server.Close()
	cert, key := testenv.NewCA(t, "authority").Issue(t, testenv.CertOptions{Subject: pkix.Name{CommonName: "broker"}})
	dir := t.TempDir()
	variables := map[string]string{
		forAll + "ENDPOINT": "http://collector.invalid", forTraces + "ENDPOINT": server.URL + "/spans",
		forAll + "HEADERS": "team=all", forTraces + "HEADERS": "team=traces", forTraces + "TIMEOUT": "60000", forAll + "COMPRESSION": "gzip",
		forTraces + "CERTIFICATE": testenv.WritePrivateFile(t, dir, "ca",
			pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})),
		forAll + "CLIENT_CERTIFICATE": testenv.WritePrivateFile(t, dir, "cert", cert),
		forTraces + "CLIENT_KEY":      testenv.WritePrivateFile(t, dir, "key", key),
		"OTEL_RESOURCE_ATTRIBUTES":    "service.version=1,service.instance.id=pod",
	}
	e, err := newExporter(Config{
		Endpoint: config.TraceFromEnvironment, Getenv: func(name string) string { return variables[name] }, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := e.export(t.Context(), []span{{}}); err != nil {
		t.Fatal(err)
	}
	if request := <-got; request != "/spans traces gzip broker" || e.client.Timeout != time.Minute {
		t.Errorf("%s, within %v", request, e.client.Timeout)
	}
	e.setVersion("2")
	var values []string
	for _, a := range e.resource.Attributes {
		values = append(values, a.Value.GetStringValue())
	}
	if strings.Join(values, " ") != "pod balsa 1" {
		t.Errorf("attributes %v", e.resource.Attributes)
	}
}

func TestSomeWrongVariablesOnlyWarn(t *testing.T) {
	for _, variable := range []string{forTraces + "ENDPOINT", forTraces + "HEADERS", forTraces + "CERTIFICATE", forClient + "CERTIFICATE"} {
		var logged strings.Builder
		_, err := New(Config{
			Endpoint: config.TraceFromEnvironment, Logger: slog.New(slog.NewTextHandler(&logged, nil)),
			Getenv: func(name string) string { return map[string]string{variable: "wrong"}[name] },
		})
		if err != nil || !strings.Contains(logged.String(), variable) {
			t.Errorf("%s: %v, logged %q", variable, err, logged.String())
		}
	}
}
