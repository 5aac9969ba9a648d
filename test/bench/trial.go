package main

import (
	"context"
	"fmt"
	"os"
	"slices"
)

// trial is one measurement of one peer, while all other clusters are at rest.
type trial struct {
	*settings
	*peer

	name    string
	number  int    // unique in the run
	jars    string // class path of Apache Kafka
	binary  string // of balsa, for its clients
	room    int64  // bytes that a replica of one topic may take on the disk
	results *results
}

// row is a measurement that all peers take alternately.
type row struct {
	name   string
	passes int
	run    func(*trial, context.Context) error
	// late rows wait until the others have had all their passes, because they would disturb those. A
	// JVM is cold after a restart, and balsa remembers that nodes were near.
	late bool
}

// rows returns the measurements of a pass in their order. Loads that can overload a peer come late.
// The first pass is 0.
func (s *settings) rows(pass int) []row {
	var all []row
	add := func(name string, passes int, run func(*trial, context.Context) error) {
		all = append(all, row{name: name, passes: passes, run: run})
	}
	if s.runs("throughput") {
		for _, w := range s.workloads {
			add(w.String(), s.passes, func(t *trial, ctx context.Context) error {
				return t.measureThroughput(ctx, w)
			})
		}
	}
	if s.runs("java") {
		for _, l := range s.javaLoads() {
			name := "ProducerPerformance, " + l.name
			add(name, s.extraPasses, func(t *trial, ctx context.Context) error {
				return t.measureJava(ctx, l)
			})
		}
	}
	if s.runs("everyday") {
		add("everyday", s.passes, (*trial).measureEveryday)
	}
	if s.runs("latency") {
		add("latency", s.passes, (*trial).measureLatency)
	}
	for _, w := range s.fixedRates() {
		passes := s.extraPasses
		if s.runs("spread") && slices.Contains(s.spreads, w) {
			passes = s.passes
		}
		add(w.String(), passes, func(t *trial, ctx context.Context) error {
			return t.measureSpread(ctx, w)
		})
	}
	for _, e := range events {
		if s.runs("tails") && slices.Contains(s.events, e.name) {
			add("tail beside "+e.name, s.passes, func(t *trial, ctx context.Context) error {
				return t.measureTail(ctx, e)
			})
			all[len(all)-1].late = slices.Contains(restartingEvents, e.name)
		}
	}
	for _, o := range operations {
		if s.runs("distance") && slices.Contains(s.operations, o.name) {
			add("distance, "+o.name, s.passes, func(t *trial, ctx context.Context) error {
				return t.measureDistance(ctx, o)
			})
			all[len(all)-1].late = o.placement != allFar
		}
	}
	return slices.DeleteFunc(all, func(r row) bool { return pass >= r.passes })
}

// runTrial waits until all clusters are at rest, and then runs a measurement of a peer.
func (c *comparison) runTrial(
	ctx context.Context, name string, into *results, run func(*trial, context.Context) error,
) error {
	if err := c.rest(ctx); err != nil {
		return err
	}
	cluster, config := clusterOf(name)
	if c.running[cluster] == nil {
		return fmt.Errorf("%s has lost a node", cluster)
	}
	p := c.running[cluster].with(config)
	free, err := freeBytes(p.dir)
	if err != nil {
		return err
	}
	c.trials++
	return run(&trial{
		settings: c.settings, peer: p, name: name, number: c.trials, jars: c.programs.kafka,
		room: free / 2 / int64(p.replicas), results: into, binary: c.programs.balsa,
	}, ctx)
}

// topic returns a name that the cluster has not seen. Brokers and clients can confuse a new topic
// with a deleted one of the same name.
func (t *trial) topic(purpose string) string { return fmt.Sprintf("bench-%d-%s", t.number, purpose) }

// add records the sample of a workload.
func (t *trial) add(workload string, one sample) {
	fmt.Fprintf(os.Stderr, "  %s: %s; %s; steal %s\n", workload, cell([]sample{one}), costs([]sample{one}), percent(one.stolen()))
	t.results.add(workload, t.name, one)
}

// note records a figure in a row of a table.
func (t *trial) note(in *table, row string, f figure) {
	fmt.Fprintf(os.Stderr, "  %s: %s; steal %s\n", row, figureCell([]figure{f}), percent(f.steal))
	f.pass = t.results.pass
	in.add(row, t.name, f)
}
