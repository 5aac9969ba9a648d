// Package scale describes a run that measures the costs of a cluster of one size, and shows the
// figures of several sizes as a table. Package bubble takes the measurements.
package scale

import (
	"fmt"
	"strings"
	"time"

	"balsa/server/config"
	"balsa/test/sim/internal/plan"
)

// FiguresFile is the name of the Figures, as JSON, in the directory of a run.
const FiguresFile = "figures.json"

// The delays are those of one data center with SSDs. Each takes one to two times its value.
const (
	latency = 250 * time.Microsecond
	fsync   = time.Millisecond
	read    = 100 * time.Microsecond
)

const replicationFactor = 3

// Plan returns a cluster with one topic that gives each node about this many replicas.
func Plan(nodes, replicas int) (*plan.Plan, error) {
	if nodes < replicationFactor || replicas < replicationFactor {
		return nil, fmt.Errorf("%d nodes with %d replicas each: both must be at least %d", nodes, replicas, replicationFactor)
	}
	defaults := config.Default()
	return &plan.Plan{
		Seed: 1, Nodes: nodes, Replicas: replicationFactor,
		Settings: plan.Settings{
			Latency: latency, Fsync: fsync, Read: read, DiskSize: 1 << 30,
			Housekeeping: defaults.RetentionCheck, Session: defaults.ConsumerSession,
		},
		Work: []plan.Work{{Topic: "scale", Partitions: nodes * replicas / replicationFactor}},
	}, nil
}

// Figures are the result of a run. Traffic counts only between nodes, and at its sender.
type Figures struct {
	Nodes, Partitions int
	// Empty is measured before the topic exists, and Idle afterwards.
	Empty, Idle Rates
	// These are means of the idle nodes. Memory is the bytes of live heap and of stacks.
	Connections, Goroutines, Memory float64
	// NewTopic is the bytes that all nodes send for a topic of one partition, beyond Empty.
	NewTopic float64
	// Metadata is the bytes of an answer about all topics, and Snapshot those of all metadata.
	Metadata, Snapshot int
	// Failover lasts from the kill of one node until all others know a leader of each partition.
	// Return lasts from its start, and Restart from the start of all nodes, until all are healthy.
	Failover, Return, Restart Recovery
}

// Rates are the traffic of a node in a second.
type Rates struct {
	Writes, Bytes float64 // the mean of all nodes
	MostWrites    float64 // of the busiest node
}

// Recovery is the cost of a fault.
type Recovery struct {
	Took  time.Duration
	Bytes float64 // that a node sends meanwhile, on average
	// Terms is the number of new terms of all partitions, for each one that has lost its leader.
	Terms float64
}

// Table returns a Markdown table with a column for each run, and the limits of the method.
func Table(runs []Figures) string {
	const kB, miB = 1000, 1 << 20
	var b strings.Builder
	row := func(name string, cell func(f *Figures) string) {
		b.WriteString("| " + name + " |")
		for i := range runs {
			b.WriteString(" " + cell(&runs[i]) + " |")
		}
		b.WriteByte('\n')
	}
	text := fmt.Sprintf
	rates := func(r Rates) string { return text("%.0f / %.1f", r.Writes, r.Bytes/kB) }
	recovery := func(r Recovery) string { return text("%.2f / %.2f / %.0f", r.Took.Seconds(), r.Terms, r.Bytes/kB) }
	row("nodes / partitions", func(f *Figures) string { return text("%d / %d", f.Nodes, f.Partitions) })
	row("--", func(*Figures) string { return "--" })
	row("connections of a node", func(f *Figures) string { return text("%.0f", f.Connections) })
	row("a node without topics sends, writes/s / kB/s", func(f *Figures) string { return rates(f.Empty) })
	row("an idle node sends, writes/s / kB/s", func(f *Figures) string { return rates(f.Idle) })
	row("the busiest idle node, writes/s", func(f *Figures) string { return text("%.0f", f.Idle.MostWrites) })
	row("an idle node, MiB / goroutines", func(f *Figures) string { return text("%.1f / %.0f", f.Memory/miB, f.Goroutines) })
	row("Metadata answer / metadata snapshot, kB", func(f *Figures) string {
		return text("%.1f / %.1f", float64(f.Metadata)/kB, float64(f.Snapshot)/kB)
	})
	row("a new topic of one partition, kB of all nodes", func(f *Figures) string { return text("%.1f", f.NewTopic/kB) })
	row("`kill -9` of one, until all have leaders: s / terms / kB a node", func(f *Figures) string { return recovery(f.Failover) })
	row("its start, until healthy: s / kB a node", func(f *Figures) string {
		return text("%.2f / %.0f", f.Return.Took.Seconds(), f.Return.Bytes/kB)
	})
	row("`kill -9` of all, until healthy: s / terms / kB a node", func(f *Figures) string { return recovery(f.Restart) })
	fmt.Fprintf(&b, "\nTerms are per partition that lost its leader. Memory is live heap and stacks.\n"+
		"A packet takes %v, an fsync %v and a read %v, each up to twice as long.\n"+
		"Simulated time contains no processor time, no limit of bandwidth, and no fsyncs of terms, votes or metadata.\n",
		latency, fsync, read)
	return b.String()
}
