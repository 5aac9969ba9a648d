package trace

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	common "go.opentelemetry.io/proto/otlp/common/v1"
	resource "go.opentelemetry.io/proto/otlp/resource/v1"
	otlp "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"balsa/log/batch"
)

const (
	// perRequest is the most spans in one request to the collector, as in OpenTelemetry's SDKs.
	perRequest = 512
	// exportTimeout is how long the collector may take to answer, likewise.
	exportTimeout = 10 * time.Second
)

// exporter sends spans to a collector with OTLP over HTTP.
type exporter struct {
	url      *url.URL
	headers  http.Header
	resource *resource.Resource
	client   *http.Client
	gzip     bool
	backoff  backoff
	failing  bool // the last request has failed
}

// errRefused means that the collector will not take the same spans later either.
var errRefused = errors.New("the collector refuses the spans")

// export sends spans. After errRefused and after a *rejection they must not be sent again. After
// other errors it makes sense to try later.
func (e *exporter) export(ctx context.Context, spans []span) error {
	request, err := e.request(ctx, spans)
	if err != nil {
		return fmt.Errorf("%w: %w", errRefused, err)
	}
	response, err := e.client.Do(request)
	if err != nil {
		e.backoff.failed("", time.Now())
		hint := ""
		if e.url.Port() == "4317" {
			hint = " (port 4317 is usually for gRPC; OTLP over HTTP has 4318)"
		}
		return fmt.Errorf("reach the collector: %w%s", err, hint)
	}
	defer func() { _ = response.Body.Close() }()
	body, _ := io.ReadAll(io.LimitReader(response.Body, 64<<10)) // without it the status counts
	switch response.StatusCode {
	case http.StatusOK, http.StatusAccepted, http.StatusNoContent:
		e.backoff = backoff{}
		return rejected(body)
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		e.backoff.failed(response.Header.Get("Retry-After"), time.Now())
		return fmt.Errorf("the collector answers %s", response.Status)
	}
	e.backoff = backoff{}
	return fmt.Errorf("%w: it answers %s", errRefused, response.Status)
}

// request returns the request that carries spans.
func (e *exporter) request(ctx context.Context, spans []span) (*http.Request, error) {
	messages := make([]*otlp.Span, len(spans))
	for i := range spans {
		messages[i] = spans[i].message()
	}
	// TracesData is encoded as an ExportTraceServiceRequest is, whose package needs gRPC.
	body, err := proto.Marshal(&otlp.TracesData{ResourceSpans: []*otlp.ResourceSpans{{
		Resource:   e.resource,
		ScopeSpans: []*otlp.ScopeSpans{{Scope: &common.InstrumentationScope{Name: "balsa"}, Spans: messages}},
	}}})
	if err != nil {
		return nil, fmt.Errorf("encode them: %w", err) // a name that is not UTF-8
	}
	headers := e.headers.Clone()
	headers.Set("Content-Type", "application/x-protobuf")
	if e.gzip {
		headers.Set("Content-Encoding", "gzip")
		if body, err = batch.Compress(batch.CodecGzip, body); err != nil {
			return nil, err
		}
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, e.url.String(), bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("make the request: %w", err)
	}
	request.Header = headers
	return request, nil
}

// send sends the spans that wait. While the collector does not answer they wait for longer, until
// there is no room for others.
func (t *Tracer) send(ctx context.Context) {
	for {
		t.mu.Lock()
		spans := t.spans[:min(len(t.spans), perRequest)]
		t.mu.Unlock()
		if len(spans) == 0 {
			return
		}
		err := t.exporter.export(ctx, spans)
		if err != nil && ctx.Err() != nil {
			return // the broker stops
		}
		t.report(err)
		switch some, partly := errors.AsType[*rejection](err); {
		case err == nil:
			t.sent.Add(int64(len(spans)))
		case partly:
			lost := min(some.spans, int64(len(spans)))
			t.sent.Add(int64(len(spans)) - lost)
			t.dropped.Add(lost)
		case errors.Is(err, errRefused):
			t.dropped.Add(int64(len(spans)))
		default:
			return
		}
		t.mu.Lock()
		t.spans = t.spans[len(spans):]
		t.mu.Unlock()
	}
}

// report logs when the collector stops to take spans, and when it takes them again.
func (t *Tracer) report(err error) {
	e := t.exporter
	switch failing := err != nil; {
	case failing == e.failing:
	case failing:
		t.logger.Warn("cannot send traces", "endpoint", e.url.Redacted(), "err", err)
	default:
		t.logger.Info("sending traces again", "endpoint", e.url.Redacted())
	}
	e.failing = err != nil
}
