package trace

import (
	"encoding/pem"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"balsa/log/batch"
	"balsa/server/config"
)

// traced returns a batch of records with traces.
func traced(t *testing.T, records int) batch.Batch {
	t.Helper()
	list := make([]batch.Record, records)
	for i := range list {
		list[i].Headers = []batch.RecordHeader{{Key: []byte("traceparent"), Value: []byte("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01")}}
	}
	b, err := batch.BuildRecords(list, batch.BuildOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// newTracer returns a Tracer that sends to a collector with this handler.
func newTracer(t *testing.T, limits Limits, collector http.HandlerFunc) (*Tracer, *strings.Builder) {
	t.Helper()
	server := httptest.NewServer(collector)
	t.Cleanup(server.Close)
	logged := &strings.Builder{}
	tracer, err := New(Config{
		Endpoint: server.URL, Getenv: func(string) string { return "" }, Limits: limits, Logger: slog.New(slog.NewTextHandler(logged, nil)),
	})
	if err != nil {
		t.Fatal(err)
	}
	return tracer, logged
}

// produce passes a batch through t as the broker does.
func produce(t *Tracer, records batch.Batch, base int64, repeated ...int) {
	b := t.Produce(Partition{Topic: "t"}, "", records, time.Now())
	b.Proposed()
	if b.Search(); b.Found() {
		b.Committed(base, nil, repeated)
	}
}

func deliver(t *Tracer, first, last int64) {
	t.Delivered(Delivery{First: first, Last: last})
	t.round()
	t.round()
}

func TestLimits(t *testing.T) {
	size := int64(len("traceparent") + 55 + recordCost)
	for _, c := range []struct {
		name   string
		limits Limits
		spans  int
		counts Counts
	}{
		{"at all limits", Limits{SearchBytes: 3 * size, Spans: 9, Deliveries: 1, Records: 3}, 9, Counts{}},
		{"a byte too many", Limits{SearchBytes: 3*size - 1, Spans: 9, Deliveries: 1, Records: 3}, 6, Counts{Batches: 1}},
		{"a span too many", Limits{SearchBytes: 3 * size, Spans: 8, Deliveries: 1, Records: 3}, 8, Counts{Deliveries: 1}},
		{"a delivery too many", Limits{SearchBytes: 3 * size, Spans: 9, Deliveries: 0, Records: 3}, 6, Counts{Deliveries: 1}},
		{"a record too many", Limits{SearchBytes: 3 * size, Spans: 9, Deliveries: 1, Records: 2}, 8, Counts{}},
	} {
		tracer, _ := newTracer(t, c.limits, nil)
		produce(tracer, traced(t, 3), 10)
		deliver(tracer, 0, 12)
		if len(tracer.spans) != c.spans || tracer.Counts() != c.counts {
			t.Errorf("%s: %d spans, %+v", c.name, len(tracer.spans), tracer.Counts())
		}
	}
}

// Only the records that a consumer gets have a span of it, and repeated records have none at all.
func TestOffsets(t *testing.T) {
	tracer, _ := newTracer(t, DefaultLimits(), nil)
	produce(tracer, traced(t, 5), 10, 1)
	produce(tracer, traced(t, 1), 15)
	tracer.spans = nil
	deliver(tracer, 11, 13)
	if len(tracer.spans) != 2 || tracer.spans[0].offset != 12 || tracer.spans[1].offset != 13 {
		t.Errorf("%+v", tracer.spans)
	}
}

// The name of a client that is not UTF-8 does no harm to the spans of others.
func TestStrangeName(t *testing.T) {
	tracer, logged := newTracer(t, DefaultLimits(), func(http.ResponseWriter, *http.Request) {})
	produce(tracer, traced(t, 1), 0)
	tracer.Delivered(Delivery{ClientID: "caf\xe9"})
	tracer.round()
	tracer.round()
	if tracer.send(t.Context()); tracer.Counts() != (Counts{Sent: 3}) {
		t.Errorf("%+v, %s", tracer.Counts(), logged)
	}
}

// Without a Tracer nothing happens, and nothing is allocated.
func TestOff(t *testing.T) {
	records := traced(t, 1)
	if n := testing.AllocsPerRun(10, func() { produce(nil, records, 0) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
	(*Tracer)(nil).Delivered(Delivery{})
	(*Tracer)(nil).Run(t.Context(), "")
}

func TestCollectorFails(t *testing.T) {
	status := http.StatusServiceUnavailable
	tracer, logged := newTracer(t, Limits{SearchBytes: 1 << 20, Spans: 2000, Records: 1}, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
	produce(tracer, traced(t, 1001), 0)
	produce(tracer, traced(t, 1), 1001)
	for range 2 {
		tracer.send(t.Context())
	}
	if got := tracer.Counts(); got != (Counts{Dropped: 2, Batches: 1}) || len(tracer.spans) != 2000 || strings.Count(logged.String(), "cannot send traces") != 1 {
		t.Errorf("busy: %+v, %d spans, %s", got, len(tracer.spans), logged)
	}
	status = http.StatusUnauthorized
	tracer.send(t.Context())
	if got := tracer.Counts(); got != (Counts{Dropped: 2002, Batches: 1}) || len(tracer.spans) != 0 {
		t.Errorf("refused: %+v, %d spans", got, len(tracer.spans))
	}
	status = http.StatusOK
	produce(tracer, traced(t, 1), 0)
	tracer.send(t.Context())
	if got := tracer.Counts(); got != (Counts{Sent: 2, Dropped: 2002, Batches: 1}) || !strings.Contains(logged.String(), "sending traces again") {
		t.Errorf("well again: %+v, %s", got, logged)
	}
}

func TestEnvironment(t *testing.T) {
	variables := map[string]string{
		"OTEL_EXPORTER_OTLP_ENDPOINT": "https://collector/otlp/", "OTEL_EXPORTER_OTLP_HEADERS": "authorization=Basic%20YTpi, x-team=a=b",
		"OTEL_SERVICE_NAME": "queue", "OTEL_RESOURCE_ATTRIBUTES": "service.name=other,deployment.environment.name=test",
	}
	e, err := newExporter(Config{Endpoint: config.TraceFromEnvironment, Getenv: func(name string) string { return variables[name] }, Node: 7})
	if err != nil {
		t.Fatal(err)
	}
	attributes := map[string]string{}
	for _, a := range e.resource.Attributes {
		attributes[a.Key] = a.Value.GetStringValue()
	}
	if e.url.String() != "https://collector/otlp/v1/traces" || e.headers.Get("Authorization") != "Basic YTpi" || e.headers.Get("X-Team") != "a=b" ||
		attributes["service.name"] != "queue" || attributes["service.instance.id"] != "7" || attributes["deployment.environment.name"] != "test" {
		t.Errorf("%s %v %v", e.url, e.headers, attributes)
	}
}

func TestTLS(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer server.Close()
	caFile := filepath.Join(t.TempDir(), "ca.pem")
	caPEM := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := os.WriteFile(caFile, caPEM, 0o600); err != nil {
		t.Fatal(err)
	}
	for variable, trusted := range map[string]bool{"OTEL_EXPORTER_OTLP_CERTIFICATE": true, "OTHER": false} {
		e, err := newExporter(Config{Endpoint: server.URL, Getenv: func(name string) string {
			return map[string]string{variable: caFile}[name]
		}})
		if err != nil {
			t.Fatal(err)
		}
		if err := e.export(t.Context(), []span{{}}); (err == nil) != trusted {
			t.Errorf("%s: %v", variable, err)
		}
	}
}

func TestWrongEnvironment(t *testing.T) {
	for variable, value := range map[string]string{
		"OTEL_EXPORTER_OTLP_ENDPOINT": "localhost:4318", "OTEL_EXPORTER_OTLP_HEADERS": "secret", "OTEL_RESOURCE_ATTRIBUTES": "a=%",
		"OTEL_EXPORTER_OTLP_CERTIFICATE": "tracer_test.go",
	} {
		_, err := New(Config{Endpoint: config.TraceFromEnvironment, Getenv: func(name string) string { return map[string]string{variable: value}[name] }})
		if err == nil || !strings.HasPrefix(err.Error(), variable) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s=%s: %v", variable, value, err)
		}
	}
}
