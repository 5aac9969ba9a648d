package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/client/loadgen"
	"balsa/test/bench/measure"
	"balsa/test/harness"
)

// javaLoad is one run of Kafka's own ProducerPerformance.
type javaLoad struct {
	workload

	name     string
	rate     int   // records per second; -1: at full speed
	records  int64 // that are measured. Half as many go before them and warm the client's JVM up.
	property string
}

func (l javaLoad) warmUpRecords() int64 { return l.records / 2 }
func (l javaLoad) allRecords() int64    { return l.records + l.warmUpRecords() }

// ProducerPerformance ends after a number of records, not after a time. A run at full speed has the
// records that a peer with these speeds takes in the time of -produce.
const (
	nominalBytes   = 60e6 // per second
	nominalRecords = 300e3
)

// The producer has its defaults but for these. With batches of 16 KiB the client would be the
// limit, and its linger of 5 ms would hide the latency of the servers.
const (
	javaProperties = "acks=all enable.idempotence=true"
	javaFullSpeed  = "batch.size=262144"
	javaFixedRate  = "linger.ms=0"
)

// javaLoads returns the loads of -java-workloads. Without that flag it returns the workloads at full
// speed, and one load at a fixed rate.
func (s *settings) javaLoads() []javaLoad {
	var all []javaLoad
	workloads := s.javaWorkloads
	if workloads == nil {
		workloads = s.workloads
	}
	for _, w := range workloads {
		records := int64(min(nominalBytes/float64(w.size), nominalRecords) * s.produce.Seconds())
		all = append(all, javaLoad{w, w.String(), -1, records, javaFullSpeed})
	}
	if s.javaWorkloads != nil {
		return all
	}
	fixed := spread{5000, 12}
	records := max(2, int64(float64(fixed.rate)*s.latency.Seconds()))
	return append(all, javaLoad{workload{fixed.partitions, pacedSize}, fixed.String(), fixed.rate, records, javaFixedRate})
}

// shortened returns a load at full speed with no more records than the disk has room for.
func (t *trial) shortened(l javaLoad) javaLoad {
	if l.rate < 0 {
		l.records = max(2, min(l.records, t.mostRecords(l.size)*2/3))
	}
	return l
}

func (t *trial) measureJava(ctx context.Context, l javaLoad) error {
	l = t.shortened(l)
	if err := t.fits(l.allRecords(), l.size); err != nil {
		return err
	}
	topic := t.topic("java")
	return t.onTopic(ctx, load{Load: loadgen.Load{Partitions: l.partitions}, topic: topic, inFlight: t.inFlight}, func(*kgo.Client) error {
		m, err := measure.Start(t.pids)
		if err != nil {
			return err
		}
		output, err := t.runJava(ctx, topic, l)
		if err != nil {
			return err
		}
		_, cost, err := m.Stop()
		if err != nil {
			return err
		}
		got, err := parseJava(output, l.records)
		if err != nil {
			return err
		}
		note := func(unit string, value float64) {
			t.note(&t.results.java, l.name+", "+unit, figure{value: value, steal: cost.Steal})
		}
		note("records/s", got.rate)
		if l.rate < 0 {
			note("MB/s", got.rate*float64(l.size)/1e6) // the tool's own MB are MiB
		} else {
			note("mean in ms", got.mean)
			note("p50 in ms", got.p50)
			note("p99 in ms", got.p99)
		}
		note("servers' CPU µs/record", cost.Server.Seconds()*1e6/float64(l.allRecords()))
		return nil
	})
}

// runJava runs ProducerPerformance to its end, and returns its output.
func (t *trial) runJava(ctx context.Context, topic string, l javaLoad) (string, error) {
	client := &harness.Process{Name: "ProducerPerformance", Log: filepath.Join(t.dir, topic+".out"), Argv: slices.Concat(
		// The heap of kafka-producer-perf-test.sh, and numbers with a decimal point.
		[]string{"java", "-Xmx512M", "-Duser.language=en", "-Duser.country=US"}, kafkaJavaOptions,
		[]string{
			"-cp", t.jars, "org.apache.kafka.tools.ProducerPerformance", "--bootstrap-server", strings.Join(t.brokers, ","),
			"--topic", topic, "--record-size", fmt.Sprint(l.size), "--throughput", fmt.Sprint(l.rate),
			"--num-records", fmt.Sprint(l.allRecords()), "--warmup-records", fmt.Sprint(l.warmUpRecords()), "--command-property",
		},
		strings.Fields(javaProperties), []string{l.property}, strings.Fields(t.javaExtra),
	)}
	if err := client.Start(); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, 10*max(t.produce, t.latency)+readyTimeout)
	defer cancel()
	for client.Running() && ctx.Err() == nil {
		time.Sleep(100 * time.Millisecond)
	}
	if err := errors.Join(ctx.Err(), client.Stop(time.Second)); err != nil {
		return "", fmt.Errorf("%w\n%s", err, client.LastLines(5))
	}
	output, err := os.ReadFile(client.Log)
	return string(output), err
}

// javaSummary has the figures of the records after the warm-up. Latencies are in ms from the call
// of send, and the percentiles are whole numbers.
type javaSummary struct {
	rate, mean, p50, p99 float64
}

var steadyState = regexp.MustCompile(`(?m)^(\d+) steady state records sent, ([\d.]+) records/sec \([\d.]+ MB/sec\), ` +
	`([\d.]+) ms avg latency, [\d.]+ ms max latency, (\d+) ms 50th, \d+ ms 95th, (\d+) ms 99th,`)

// parseJava reads the output of ProducerPerformance. The tool ends with status 0 although records
// have failed, so parseJava fails if it counts fewer than records.
func parseJava(output string, records int64) (javaSummary, error) {
	found := steadyState.FindStringSubmatch(output)
	if found == nil {
		return javaSummary{}, fmt.Errorf("the output has no summary of the steady state: %q", output[max(0, len(output)-500):])
	}
	var s javaSummary
	var sent float64
	for i, field := range []*float64{&sent, &s.rate, &s.mean, &s.p50, &s.p99} {
		var err error
		if *field, err = strconv.ParseFloat(found[i+1], 64); err != nil {
			return javaSummary{}, fmt.Errorf("read the summary %q: %w", found[0], err)
		}
	}
	if sent < float64(records) {
		return javaSummary{}, fmt.Errorf("only %.0f of %d records were acknowledged: %q", sent, records, output[:min(len(output), 500)])
	}
	return s, nil
}
