package loadgen

import (
	"errors"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Latencies are recorded in microseconds, up to an hour, with three digits.
const (
	minLatency    = 1
	maxLatency    = int64(time.Hour / time.Microsecond)
	latencyDigits = 3
)

// Counts are the records that a [Meter] has seen.
type Counts struct {
	Records, Bytes int64         // served, and the bytes of their values
	Open           int64         // given up when the timeout ended
	Failed         int64         // refused
	Err            error         // of the first record that failed
	First, Last    time.Duration // from the start of the meter to the first and the last served record
}

// Meter counts records and their latencies. It is safe for concurrent use.
type Meter struct {
	Begin time.Time

	mu        sync.Mutex // guards all below
	counts    Counts
	histogram *hdrhistogram.Histogram
}

// NewMeter returns a meter that starts now.
func NewMeter() *Meter {
	return &Meter{Begin: time.Now(), histogram: hdrhistogram.New(minLatency, maxLatency, latencyDigits)}
}

// Done counts one record. Its latency begins when it was due, not when it was sent: a stall delays
// the later records as well, and the time of sending would hide that (coordinated omission). An open
// record counts with its age. With a zero due time, the record has no latency.
func (m *Meter) Done(size int, due time.Time, err error) {
	now := time.Since(m.Begin)
	m.mu.Lock()
	defer m.mu.Unlock()
	c := &m.counts
	switch {
	case err == nil:
		if c.Records == 0 {
			c.First = now
		}
		c.Records++
		c.Bytes += int64(size)
		c.Last = now
	case errors.Is(err, kgo.ErrClientClosed):
		c.Open++
	default:
		if c.Failed++; c.Err == nil {
			c.Err = err
		}
		return
	}
	if !due.IsZero() {
		took := (now - due.Sub(m.Begin)).Microseconds()
		_ = m.histogram.RecordValue(min(max(took, minLatency), maxLatency)) // fails only out of bounds
	}
}

// Counts returns the counts so far.
func (m *Meter) Counts() Counts {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.counts
}

// Latency is a distribution of latencies, in milliseconds.
type Latency struct {
	Mean float64 `json:"mean_ms"`
	P50  float64 `json:"p50_ms"`
	P90  float64 `json:"p90_ms"`
	P99  float64 `json:"p99_ms"`
	P999 float64 `json:"p999_ms"`
	Max  float64 `json:"max_ms"`
}

// Latency returns the latencies so far. They are zero if no record had one.
func (m *Meter) Latency() Latency {
	m.mu.Lock()
	defer m.mu.Unlock()
	h := m.histogram
	if h.TotalCount() == 0 {
		return Latency{}
	}
	at := func(percent float64) float64 { return float64(h.ValueAtQuantile(percent)) / 1000 }
	return Latency{Mean: h.Mean() / 1000, P50: at(50), P90: at(90), P99: at(99), P999: at(99.9), Max: float64(h.Max()) / 1000}
}
