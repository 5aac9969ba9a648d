package main

import (
	"fmt"
	"io"
	"os"

	"balsa/test/bench/measure"
)

// results are all measurements of a run, in their order.
type results struct {
	Throughputs []throughput `json:"throughputs"`
	Latencies   []latency    `json:"latencies"`
}

func (r *results) print(out io.Writer, s *settings) {
	for _, w := range s.workloads {
		r.printThroughput(out, s, w)
	}
	if len(r.Latencies) > 0 {
		r.printLatency(out, s)
	}
}

func (r *results) printThroughput(out io.Writer, s *settings, w workload) {
	fmt.Fprintf(out, "\n### Queue of %d shards, %d B messages, %d producers, %d consumers, %d in flight; medians of %d passes of %v\n\n",
		w.Shards, w.Size, s.producers, s.consumers, s.inFlight, s.passes, s.duration)
	title, rate := "produced, consumed and acknowledged", func(t throughput) float64 { return float64(t.Messages) / t.Total / 1e3 }
	if s.backlog {
		title, rate = "consumed from a backlog", func(t throughput) float64 { return float64(t.Messages) / (t.Total - t.Produce) / 1e3 }
	}
	baseName, base := "RabbitMQ", r.of("rabbitmq", w)
	if len(base) == 0 {
		baseName, base = s.systems[0], r.of(s.systems[0], w)
	}
	fmt.Fprintf(out, "| | k messages/s, %s | × %s | k messages/s produced | server CPU µs/message | client CPU µs/message | disk bytes per byte | redelivered |\n", title, baseName)
	fmt.Fprintln(out, "|---|---|---|---|---|---|---|---|")
	for _, name := range s.systems {
		all := r.of(name, w)
		col := func(f func(throughput) float64) float64 { return measure.Median(measure.Each(all, f)) }
		per := func(seconds func(throughput) float64) float64 {
			return col(func(t throughput) float64 { return seconds(t) * 1e6 / float64(t.Messages) })
		}
		fmt.Fprintf(out, "| %s | %.1f | %s | %.1f | %.1f | %.1f | %.2f | %.0f |\n", name, col(rate), measure.Ratio(measure.Each(all, rate), measure.Each(base, rate)),
			col(func(t throughput) float64 { return float64(t.Messages) / t.Produce / 1e3 }),
			per(func(t throughput) float64 { return t.ServerCPU }), per(func(t throughput) float64 { return t.ClientCPU }),
			col(func(t throughput) float64 { return float64(t.Written) / float64(t.Messages*int64(w.Size)) }),
			col(func(t throughput) float64 { return float64(t.Again) }))
	}
}

func (r *results) printLatency(out io.Writer, s *settings) {
	for _, workers := range s.workers {
		fmt.Fprintf(out, "\n### Latency in ms from the intended send time to the consumer, %d messages/s of %d B, "+
			"one shard, %d workers; all systems in turns of %v; medians of %d passes of %v\n\n",
			s.rate, latencySize, workers, s.slice, s.passes, s.latency)
		fmt.Fprintln(out, "| | p50 | p90 | p99 | p99.9 | max | p99 × RabbitMQ's, median of the turns | server CPU µs/message | server thread switches/message |")
		fmt.Fprintln(out, "|---|---|---|---|---|---|---|---|---|")
		rabbit := r.medianLatency("rabbitmq", workers)
		for _, name := range s.systems {
			l := r.medianLatency(name, workers)
			fmt.Fprintf(out, "| %s | %.2f | %.2f | %.2f | %.2f | %.1f | %s | %.0f | %.0f |\n", name,
				l.P50, l.P90, l.P99, l.P999, l.Max, measure.Ratio(l.Slices, rabbit.Slices), l.ServerCPU, l.Switches)
		}
	}
}

// medianLatency returns the median of each figure over the passes, and the time slices of all passes.
func (r *results) medianLatency(name string, workers int) (median latency) {
	figures := func(l *latency) []*float64 {
		return []*float64{&l.P50, &l.P90, &l.P99, &l.P999, &l.Max, &l.ServerCPU, &l.Switches}
	}
	var passes []latency
	for _, l := range r.Latencies {
		if l.System == name && l.Workers == workers {
			passes, median.Slices = append(passes, l), append(median.Slices, l.Slices...)
		}
	}
	for i, figure := range figures(&median) {
		*figure = measure.Median(measure.Each(passes, func(l latency) float64 { return *figures(&l)[i] }))
	}
	return median
}

// of selects the measurements of a system, in the order of the passes.
func (r *results) of(name string, w workload) (all []throughput) {
	for _, t := range r.Throughputs {
		if t.System == name && t.Workload == w {
			all = append(all, t)
		}
	}
	return all
}

// machine describes the machine, the time and the versions of the systems.
func machine() string {
	return fmt.Sprintf("%s, NATS %s", machineAndRabbitMQ(),
		measure.Output("go", "list", "-m", "-f", "{{.Version}}", "github.com/nats-io/nats-server/v2"))
}

func machineAndRabbitMQ() string {
	return fmt.Sprintf("%s; RabbitMQ %s", measure.Machine(),
		os.Getenv("RABBITMQ_VERSION"))
}
