package trace

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"balsa/internal/timers"
)

// Limits bounds the work and the memory of a Tracer. When it reaches a limit, it leaves spans out.
type Limits struct {
	// SearchBytes is how many bytes of records are searched for traces in a second, after
	// decompression. Each record counts as recordCost bytes more.
	SearchBytes int64
	Spans       int // that wait to be sent. This happens once a second, so it is also the limit for a second
	Deliveries  int // to consumers in a second, with or without traces
	Records     int // with traces, whose later deliveries get spans
}

// recordCost is how many bytes can be searched in the time that a small record takes.
const recordCost = 64

// DefaultLimits returns limits that cost about a tenth of a processor and 10 MB at most.
func DefaultLimits() Limits {
	return Limits{SearchBytes: 64 << 20, Spans: 10_000, Deliveries: 10_000, Records: 20_000}
}

// Config configures a Tracer.
type Config struct {
	// Endpoint is the setting trace-endpoint: the URL of a collector, or FromEnvironment.
	Endpoint string
	Getenv   func(string) string // for the variables of OpenTelemetry
	Node     int32
	Limits   Limits
	Logger   *slog.Logger
}

// Tracer makes spans and sends them to a collector while Run runs. Safe for concurrent use.
type Tracer struct {
	limits   Limits
	exporter *exporter
	logger   *slog.Logger

	searched        atomic.Int64 // bytes since the last round
	sent, dropped   atomic.Int64 // see Counts
	batches, missed atomic.Int64 // see Counts

	earlier []Delivery // of the round before the last; used by round only

	mu         sync.Mutex // guards the rest
	recent     *recent
	deliveries []Delivery // since the last round
	spans      []span     // to be sent, oldest first
}

// Delivery is an answer to a consumer with records of a partition.
type Delivery struct {
	Partition   Partition // its name is not needed
	First, Last int64     // offsets of the records
	Count       int32     // how often the records were delivered, in queues; 0: it is not counted
	ClientID    string
	Group       string    // empty: unknown
	Began       time.Time // when the broker got the request
	Ended       time.Time
}

// Counts has the counters of a Tracer.
type Counts struct {
	Sent, Dropped int64 // spans
	// Batches and Deliveries count the batches and deliveries that were not searched completely for
	// traces. Some of their spans may be missing.
	Batches, Deliveries int64
}

// New returns a Tracer, or an error if the settings or the variables of OpenTelemetry are wrong.
func New(c Config) (*Tracer, error) {
	e, err := newExporter(c)
	if err != nil {
		return nil, err
	}
	return &Tracer{limits: c.Limits, exporter: e, logger: c.Logger, recent: newRecent(c.Limits.Records)}, nil
}

// Counts returns the counters of t since its start.
func (t *Tracer) Counts() Counts {
	return Counts{Sent: t.sent.Load(), Dropped: t.dropped.Load(), Batches: t.batches.Load(), Deliveries: t.missed.Load()}
}

// maySearch takes size bytes from the SearchBytes of this second. It returns false if there are not
// enough left.
func (t *Tracer) maySearch(size int) bool {
	return t.searched.Add(int64(size)) <= t.limits.SearchBytes
}

// perRecord is the number of spans of a record that was produced.
const perRecord = 2

// hasRoom says whether another record could get spans. If not, there is no use in searching.
func (t *Tracer) hasRoom() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.spans)+perRecord <= t.limits.Spans
}

// Delivered notes that records were sent to a consumer. It does nothing if t is nil.
func (t *Tracer) Delivered(d Delivery) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.deliveries) >= t.limits.Deliveries {
		t.missed.Add(1)
		return
	}
	t.deliveries = append(t.deliveries, d)
}

// round makes the spans of deliveries. A consumer may get a record before Committed was called for
// it, so each delivery waits for a round.
func (t *Tracer) round() {
	t.searched.Store(0)
	for i := range t.earlier {
		t.addDelivery(&t.earlier[i])
	}
	clear(t.earlier)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.earlier, t.deliveries = t.deliveries, t.earlier[:0]
}

// addDelivery makes a span for each record of a delivery that has a trace. It stops when there is no
// room for more: many consumers may get the same thousands of records.
func (t *Tracer) addDelivery(d *Delivery) {
	t.mu.Lock()
	defer t.mu.Unlock()
	complete := t.recent.each(d.Partition, d.First, d.Last, func(s *stored) bool {
		if len(t.spans) >= t.limits.Spans {
			return false
		}
		t.spans = append(t.spans, d.span(s))
		return true
	})
	if !complete {
		t.missed.Add(1)
	}
}

// span returns the span of the delivery of a record. A consumer may have waited since long before
// the record was there, and that is not part of it.
func (d *Delivery) span(s *stored) span {
	began := d.Began
	if began.Before(s.committed) {
		began = s.committed
	}
	ended := d.Ended
	if ended.Before(began) {
		ended = began
	}
	return span{
		operation: deliverOperation, trace: s.trace, id: newSpanID(), parent: s.produce, partition: s.partition, offset: s.offset,
		clientID: d.ClientID, group: d.Group, deliveryCount: d.Count, began: began, ended: ended,
	}
}

const (
	interval = time.Second
	// lastSend bounds the time to send the remaining spans at the end.
	lastSend = 2 * time.Second
)

// Run sends spans until ctx ends, and then sends the remaining ones. version is the broker's
// version. If t is nil, Run returns at once.
func (t *Tracer) Run(ctx context.Context, version string) {
	if t == nil {
		return
	}
	t.exporter.setVersion(version)
	t.logger.Info("sending traces", "endpoint", t.exporter.url.Redacted())
	var wg sync.WaitGroup
	wg.Go(func() {
		for timers.Sleep(ctx, interval) {
			t.round()
		}
	})
	for timers.Sleep(ctx, t.exporter.backoff.pause()) {
		t.send(ctx)
	}
	wg.Wait()
	t.round()
	t.round()
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastSend)
	defer cancel()
	t.send(last)
}
