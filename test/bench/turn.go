package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"
)

// turn is one pass of one peer: a fresh instance is warmed up once, and then gets all measurements.
type turn struct {
	*settings
	*peer

	name    string
	jars    string // class path of Apache Kafka
	room    int64  // bytes that a replica of one topic may take on the disk
	results *results
}

// step is one measurement of a turn.
type step struct {
	name string
	run  func(context.Context) error
}

// takeTurn measures a peer. A failed measurement does not end the turn while all nodes run.
func takeTurn(ctx context.Context, s *settings, programs *programs, name string, r *results) (err error) {
	p, err := programs.start(ctx, name)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.ended(), p.stop()) }()
	free, err := freeBytes(p.dir)
	if err != nil {
		return err
	}
	t := &turn{settings: s, peer: p, name: name, jars: programs.kafka, room: free / 2 / int64(p.replicas), results: r}
	w, err := settle(s.warmUp, func(n int, length time.Duration) ([]float64, error) { return t.warmUpRound(ctx, n, length) })
	if err != nil {
		return err
	}
	fmt.Fprintf(os.Stderr, "  warm-up: %v\n", w)
	r.warmUps[name] = append(r.warmUps[name], w)
	for _, step := range t.steps() {
		if rested := t.rest(ctx); rested != nil {
			return errors.Join(err, rested)
		}
		if failed := step.run(ctx); failed != nil {
			fmt.Fprintf(os.Stderr, "  %s: %v\n", step.name, failed)
			err = errors.Join(err, fmt.Errorf("%s: %w", step.name, failed))
		}
		if ctx.Err() != nil || p.ended() != nil {
			break
		}
	}
	return err
}

// steps returns the measurements in their order. Those that can overload a peer come late. The
// restart comes last, because it makes a JVM cold.
func (t *turn) steps() []step {
	var all []step
	if t.runs("throughput") {
		for _, w := range t.workloads {
			all = append(all, step{w.String(), func(ctx context.Context) error { return t.measureThroughput(ctx, w) }})
		}
	}
	if t.runs("java") {
		for _, l := range t.javaLoads() {
			all = append(all, step{"ProducerPerformance, " + l.name, func(ctx context.Context) error { return t.measureJava(ctx, l) }})
		}
	}
	if t.runs("latency") {
		all = append(all, step{"latency", t.measureLatency})
	}
	for _, w := range t.fixedRates() {
		all = append(all, step{w.String(), func(ctx context.Context) error { return t.measureSpread(ctx, w) }})
	}
	if t.runs("partitions") && t.restarts(t.name) {
		all = append(all, step{"partitions", t.measurePartitions})
	}
	return all
}

// add records the sample of a workload.
func (t *turn) add(workload string, one sample) {
	fmt.Fprintf(os.Stderr, "  %s: %s; %s\n", workload, cell([]sample{one}), costs([]sample{one}))
	t.results.add(workload, t.name, one)
}

// note records a figure in a row of a table.
func (t *turn) note(in *table, row string, f figure) {
	fmt.Fprintf(os.Stderr, "  %s: %s\n", row, figureCell([]figure{f}))
	f.pass = t.results.pass
	in.add(row, t.name, f)
}
