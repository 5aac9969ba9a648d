package mirrorcmd

import (
	"context"
	"math"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"balsa/cmd/balsa/internal/cli"
	"balsa/internal/httpserver"
	"balsa/protocol/client/mirror"
)

// serveMetrics serves the metrics of a copy until stop is called.
func serveMetrics(ctx context.Context, address string, m *mirror.Mirror, screen *display) (stop func(), err error) {
	socket, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		return nil, cli.Usagef("for example --metrics-listen localhost:9645", "--metrics-listen: %w", err)
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(collector{m.Report}, collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	routes := http.NewServeMux()
	routes.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{MaxRequestsInFlight: 4}))
	server := httpserver.New(httpserver.Config{
		HTTP:        &http.Server{Handler: routes, ReadHeaderTimeout: 10 * time.Second, IdleTimeout: 5 * time.Minute},
		Sockets:     []net.Listener{socket},
		Connections: func() (all, perIP int) { return 100, 20 },
	})
	server.Serve(func(err error) { screen.line("balsa: warning: the metrics are no longer served: " + err.Error()) })
	return func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		_ = server.Shutdown(ctx) // a scrape that is cut off is repeated
	}, nil
}

// collector makes the metrics from a report, at each scrape.
type collector struct{ report func() *mirror.Report }

// Describe implements prometheus.Collector.
func (collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector. An unknown value is +Inf, so that an alert with a threshold fires.
func (c collector) Collect(out chan<- prometheus.Metric) {
	metric := func(name, help string, kind prometheus.ValueType, labels ...string) func(float64, ...string) {
		desc := prometheus.NewDesc("balsa_mirror_"+name, help, labels, nil)
		return func(value float64, values ...string) {
			out <- prometheus.MustNewConstMetric(desc, kind, value, values...)
		}
	}
	const gauge, counter = prometheus.GaugeValue, prometheus.CounterValue
	r := c.report()
	metric("copied_bytes_total", "Bytes that this command has copied.", counter)(float64(r.Bytes))
	metric("copied_records_total", "Records that this command has copied.", counter)(float64(r.Records))
	metric("problems", "Reasons why something is not being copied.", gauge)(float64(len(r.Problems)))
	lag := metric("lag_records", "Offsets that the copy lacks.", gauge, "topic")
	seconds := metric("lag_seconds", "Time since the copy had all that the source had.", gauge, "topic")
	age := metric("offsets_age_seconds", "Time since the offsets of all groups were copied.", gauge, "topic")
	stopped := metric("stopped_partitions", "Partitions that need an operator.", gauge, "topic")
	for _, t := range r.Topics {
		if t.State != mirror.Promoted {
			lag(orInfinity(t.Lag), t.Name)
			seconds(orInfinity(t.LagSeconds), t.Name)
			age(orInfinity(t.OffsetsAge), t.Name)
			stopped(float64(t.StoppedPartitions), t.Name)
		}
	}
}

func orInfinity[T int64 | float64](value *T) float64 {
	if value == nil {
		return math.Inf(1)
	}
	return float64(*value)
}
