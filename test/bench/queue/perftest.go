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
)

// defaultLoads go from large batches to everyday settings. -x and -y count producers and consumers,
// -c is the limit of unconfirmed messages, -q the prefetch, -A the messages for each ack, and -qpt the
// number of queues.
const defaultLoads = "-qpt 1 -x 2 -y 2 -c 2000 -q 2000 -A 500;" + // large batches
	"-qpt 1 -x 2 -y 2 -c 100 -q 250;" + // the prefetch of Spring AMQP
	"-qpt 1 -x 1 -y 4 -c 50 -q 1;" + // workers that take one job at a time
	"-qpt 1 -x 1 -y 1 -c 1 -q 1;" + // and each confirm is awaited
	"-qpt 50 -x 50 -y 50 -c 1 -q 10" // many services that await their confirms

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
func (c *amqpCluster) perfTest(ctx context.Context, name, flags string) (intervals, error) {
	libs := os.Getenv("PERFTEST_LIBS")
	if libs == "" {
		return nil, errors.New("PERFTEST_LIBS does not name the folder of PerfTest; scripts/amqp-bench.sh sets it")
	}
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

// perfTestLoad is PerfTest's flags for one throughput measurement.
type perfTestLoad string

// queues returns the names of the queues that the load declares.
func (l perfTestLoad) queues(name string) (names []string, err error) {
	flags := strings.Fields(string(l))
	count := 0
	if i := slices.Index(flags, "-qpt"); i >= 0 && i+1 < len(flags) {
		count, _ = strconv.Atoi(flags[i+1]) // 0 is refused below
	}
	if count < 1 {
		return nil, fmt.Errorf("load %q: want -qpt with the number of queues", l)
	}
	for i := range count {
		names = append(names, shardName(name, i+1))
	}
	return names, nil
}

// throughput reports the lower of the confirmed and the received messages a second. Then it deletes
// the queues.
func (l perfTestLoad) throughput(ctx context.Context, s *amqpSettings, c *amqpCluster) ([]figure, error) {
	name := c.newName("load")
	queues, err := l.queues(name)
	if err != nil {
		return nil, err
	}
	seconds := int(s.duration.Seconds())
	warmUp := max(seconds/3, 2)
	rows, err := c.perfTest(ctx, name, fmt.Sprintf("%s --time %d", l, warmUp+seconds+2))
	if err != nil {
		return nil, err
	}
	confirmed, confirmedErr := rows.mean("confirmed", warmUp, seconds)
	received, receivedErr := rows.mean("received", warmUp, seconds)
	return []figure{{fmt.Sprintf("messages/s with `%s`", l), min(confirmed, received)}},
		errors.Join(confirmedErr, receivedErr, c.deleteQueues(ctx, queues))
}
