package metrics

import (
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"balsa/internal/histogram"
	"balsa/internal/safetext"
)

// sheet takes the metrics of one scrape. Its methods name a metric with its labels, and return a
// function that adds a value.
type sheet struct{ out chan<- prometheus.Metric }

func describe(name, help string, labels []string) *prometheus.Desc {
	return prometheus.NewDesc("balsa_"+name, help, labels, nil)
}

func (s sheet) gauge(name, help string, labels ...string) func(value float64, of ...string) {
	return s.values(prometheus.GaugeValue, describe(name, help, labels))
}

func (s sheet) counter(name, help string, labels ...string) func(value float64, of ...string) {
	return s.values(prometheus.CounterValue, describe(name, help, labels))
}

func (s sheet) values(kind prometheus.ValueType, d *prometheus.Desc) func(value float64, of ...string) {
	return func(value float64, of ...string) {
		s.out <- prometheus.MustNewConstMetric(d, kind, value, readable(of)...)
	}
}

// histogram returns a function that adds a histogram with every step-th of its buckets.
func (s sheet) histogram(name, help string, labels ...string) func(h *histogram.Histogram, step int, of ...string) {
	d := describe(name, help, labels)
	return func(h *histogram.Histogram, step int, of ...string) {
		n := h.Snapshot(step)
		s.out <- prometheus.MustNewConstHistogram(d, n.Count, n.Sum, n.Buckets, readable(of)...)
	}
}

// readable quotes values that are not UTF-8, which Prometheus refuses, or that would steer a terminal.
// Clients choose the names of groups. A name that looks quoted is quoted too: two series with the
// same labels would hide one group's numbers.
func readable(values []string) []string {
	for i, v := range values {
		if !safetext.Plain(v) || strings.HasPrefix(v, `"`) && strings.Contains(v, `\`) {
			values[i] = strconv.QuoteToASCII(v)
		}
	}
	return values
}
