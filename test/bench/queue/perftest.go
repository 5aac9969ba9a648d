package main

import (
	"bytes"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// defaultLoads has several loads, because the best one for a system depends on the machine.
// -x and -y count producers and consumers, -c is the limit of unconfirmed messages, -q the prefetch,
// -A the messages for each ack, and -qpt the number of queues.
const defaultLoads = "-qpt 1 -x 1 -y 1 -c 500 -q 500 -A 100;" +
	"-qpt 1 -x 2 -y 2 -c 2000 -q 2000 -A 500;" +
	"-qpt 3 -x 3 -y 3 -c 1000 -q 1000 -A 250"

// perfTestTimeout ends a PerfTest that runs so much longer than it should.
const perfTestTimeout = 20 * time.Minute

// intervals is PerfTest's CSV file: a header, and a row for each interval.
type intervals [][]string

// mean averages the column whose name has a prefix, over count intervals that follow skip others.
func (rows intervals) mean(prefix string, skip, count int) (float64, error) {
	if len(rows) <= skip+count {
		return 0, fmt.Errorf("PerfTest has reported %d intervals, want %d", max(len(rows)-1, 0), skip+count)
	}
	column := slices.IndexFunc(rows[0], func(name string) bool { return strings.HasPrefix(name, prefix) })
	if column < 0 {
		return 0, fmt.Errorf("PerfTest reports no %q, only %q", prefix, rows[0])
	}
	var sum float64
	for _, row := range rows[1+skip:][:count] {
		value, err := strconv.ParseFloat(row[column], 64)
		if err != nil {
			return 0, fmt.Errorf("PerfTest's %s: %w", prefix, err)
		}
		sum += value
	}
	return sum / float64(count), nil
}

// perfTest sends persistent messages of 1 KiB through the quorum queues NAME-1, NAME-2 and so on.
func (c *amqpCluster) perfTest(ctx context.Context, s *amqpSettings, name, flags string) (intervals, error) {
	libs := os.Getenv("PERFTEST_LIBS")
	if libs == "" {
		return nil, errors.New("PERFTEST_LIBS does not name the folder of PerfTest; scripts/amqp-bench.sh sets it")
	}
	ctx, cancel := context.WithTimeout(ctx, 2*s.duration+perfTestTimeout)
	defer cancel()
	flags = "--quorum-queue --size 1024 --queue-pattern " + name + "-%d --queue-pattern-from 1 " + flags
	fmt.Fprintln(os.Stderr, "  PerfTest", flags)
	file := filepath.Join(c.dir, name+".csv")
	args := append([]string{
		"-Xmx1g", "-XX:+UseSerialGC", "-cp", filepath.Join(libs, "*"), "com.rabbitmq.perf.PerfTest",
		"--uris", strings.Join(c.urls, ","), "--output-file", file,
	}, strings.Fields(flags)...)
	if out, err := exec.CommandContext(ctx, "java", args...).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("run PerfTest: %w: %s", err, out)
	}
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	return csv.NewReader(bytes.NewReader(data)).ReadAll()
}

// perfTestThroughput reports the lower of the confirmed and the received messages a second.
func perfTestThroughput(ctx context.Context, s *amqpSettings, c *amqpCluster) ([]figure, error) {
	seconds := int(s.duration.Seconds())
	warmUp := max(seconds/3, 2)
	figures := []figure{{name: "messages/s at 1 KiB, each system's best load"}}
	for i, load := range s.loads {
		rows, err := c.perfTest(ctx, s, fmt.Sprint("load", i), fmt.Sprintf("%s --time %d", load, warmUp+seconds+2))
		if err != nil {
			return nil, err
		}
		confirmed, confirmedErr := rows.mean("confirmed", warmUp, seconds)
		received, receivedErr := rows.mean("received", warmUp, seconds)
		if err := errors.Join(confirmedErr, receivedErr); err != nil {
			return nil, err
		}
		rate := min(confirmed, received)
		figures = append(figures, figure{"messages/s with `" + load + "`", rate})
		figures[0].value = max(figures[0].value, rate)
	}
	return figures, nil
}

// perfTestLatency connects the clients to each node in turn, and reports the means. Left to itself,
// PerfTest picks a node at random, and the queue's leader answers faster than the others.
//
// Percentiles are only reported for intervals, so each run has two: the warm-up and the measurement.
func perfTestLatency(ctx context.Context, s *amqpSettings, c *amqpCluster) ([]figure, error) {
	seconds := max(int(s.duration.Seconds())/len(c.urls), 1)
	flags := fmt.Sprintf("-qpt 1 -c 100 -q 100 --rate 500 --interval %d --time %d", seconds, 2*seconds+1)
	figures := []figure{
		{name: "latency at 500 messages/s, median, ms"},
		{name: "latency at 500 messages/s, p99, ms"},
		{name: "messages/s received meanwhile"},
	}
	for _, url := range c.urls {
		node := amqpCluster{dir: c.dir, urls: []string{url}}
		rows, err := node.perfTest(ctx, s, "latency", flags)
		if err != nil {
			return nil, err
		}
		rate, rateErr := rows.mean("received", 1, 1)
		median, medianErr := rows.mean("median consumer latency", 1, 1)
		p99, p99Err := rows.mean("99th p. consumer latency", 1, 1)
		if err := errors.Join(rateErr, medianErr, p99Err); err != nil {
			return nil, err
		}
		fmt.Fprintf(os.Stderr, "  median: %.0f µs\n", median)
		for i, value := range []float64{median / 1000, p99 / 1000, rate} {
			figures[i].value += value / float64(len(c.urls))
		}
	}
	return figures, nil
}
