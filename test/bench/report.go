package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"balsa/test/bench/measure"
)

// results has the samples of each workload and peer, one a pass, and the figures of the other
// tables.
type results struct {
	pass      int      // of the samples and figures that are added
	workloads []string // in the order in which they were first measured
	samples   map[string]map[string][]sample
	warmUps   map[string][]warmth // by cluster
	restless  int                 // trials that began before all clusters were at rest

	fullSpeed, everyday, java, tails, distance, partitions table
}

func (r *results) add(workload, peer string, one sample) {
	if r.samples == nil {
		r.samples = map[string]map[string][]sample{}
	}
	if r.samples[workload] == nil {
		r.workloads = append(r.workloads, workload)
		r.samples[workload] = map[string][]sample{}
	}
	one.pass = r.pass
	r.samples[workload][peer] = append(r.samples[workload][peer], one)
}

// merge adds the samples and figures of one pass.
func (r *results) merge(other *results) {
	r.pass = other.pass
	for _, workload := range other.workloads {
		for peer, samples := range other.samples[workload] {
			for _, one := range samples {
				r.add(workload, peer, one)
			}
		}
	}
	r.fullSpeed.merge(&other.fullSpeed)
	r.everyday.merge(&other.everyday)
	r.java.merge(&other.java)
	r.tails.merge(&other.tails)
	r.distance.merge(&other.distance)
	r.partitions.merge(&other.partitions)
}

// steal returns the highest steal of all samples and figures.
func (r *results) steal() (most float64) {
	for _, peers := range r.samples {
		for _, samples := range peers {
			most = max(most, highestSteal(samples))
		}
	}
	for _, t := range []table{r.fullSpeed, r.everyday, r.java, r.tails, r.distance, r.partitions} {
		for _, figures := range t.figures {
			most = max(most, highestSteal(figures))
		}
	}
	return most
}

// report writes all tables that have a result.
func (r *results) report(out io.Writer, s *settings) {
	printWarmUps(out, r.warmUps, s.mostSteal, "the p50 at 5,000/s and in the throughput of 1 KiB")
	if len(r.workloads) > 0 {
		r.print(out, s.peers)
		if s.costs {
			r.printCosts(out, s.peers)
		}
	}
	r.fullSpeed.print(out, "full speed", s.peers, fmt.Sprintf(
		"MB are 1,000,000 bytes of values. The disk's limit is the speed of each writer, with one writer for each replica.\n"+
			"Each appends blocks of %d MiB to a new file with O_DSYNC. The ratio takes the mean of before and after.", diskBlock>>20))
	r.everyday.print(out, "everyday load", s.peers, everydayLegend)
	r.java.print(out, "ProducerPerformance", s.peers, fmt.Sprintf(
		"Properties: %s; %s at full speed, %s at the fixed rate.\n"+
			"The first third of the records warms the client up, and counts only for the processor time.\n"+
			"Latencies begin at the call of send, and the tool's percentiles are whole ms.",
		strings.TrimSpace(javaProperties+" "+s.javaExtra), javaFullSpeed, javaFixedRate))
	r.tails.print(out, "tails", s.peers, fmt.Sprintf(
		"Latency in ms of %d records/s on one partition, during an event but for at least %v. The event's topic has\n"+
			"%d MB in %d partitions, or %d new partitions.",
		s.rate, s.window, s.eventBytes/1e6, otherPartitions, newPartitions))
	r.distance.print(out, "one partition", s.peers, fmt.Sprintf(
		"A round trip between far nodes takes %v. Clients are beside the node that they talk to. Without delay\n"+
			"the nodes still talk through the proxies, which take processor time.", s.roundTrip))
	r.partitions.print(out, "many partitions", s.peers, fmt.Sprintf(
		"Healthy: every node names a leader and a full ISR for each partition, and each leader answers ListOffsets.\n"+
			"Leader epochs and resident memory are read %v later. Kafka's first leader epoch is 0.\n"+
			"Each cluster runs alone, and no row is repeated for its steal. balsa is fresh. Kafka is warm, so its memory\n"+
			"after the creation includes the heap that earlier loads have left.", lateElections))
	fmt.Fprintln(out, "Cells are medians of the passes. ÷ is the median of the ratios within each pass.")
	if len(s.rows(0)) > 0 {
		fmt.Fprintln(out, "The peers take turns at each row, in an order that rotates from pass to pass. All clusters keep running meanwhile:\n"+
			"an idle one costs little. Peers that differ only in flush.messages share a cluster.")
		fmt.Fprintln(out, stealLegend(s.mostSteal))
	}
	if r.restless > 0 {
		fmt.Fprintf(out, "**%s began beside a cluster that was not at rest after %v.**\n", plainCount(r.restless, "turn"), s.longestRest)
	}
}

// print writes the table of the samples: a row for each workload.
func (r *results) print(out io.Writer, peers []string) {
	compare(out, "workload", r.workloads, peers, func(row, peer string) []sample { return r.samples[row][peer] }, cell, ratio)
	fmt.Fprint(out, "\np50 / p99 in ms from the time when a record was due until it was acknowledged, and records/s.\n"+
		"Values at a fixed rate have 1 KiB. ÷ compares p50 / p99, or the records/s at full speed.\n"+
		"**Only** marks a peer that did not keep up. Its open records were given up and count with their age.\n\n")
}

// printCosts writes a table like that of print with what the workloads cost.
func (r *results) printCosts(out io.Writer, peers []string) {
	rows := [][]string{slices.Concat([]string{"costs"}, peers)}
	for _, workload := range r.workloads {
		row := []string{workload}
		for _, name := range peers {
			row = append(row, costs(r.samples[workload][name]))
		}
		rows = append(rows, row)
	}
	measure.Table(out, rows)
	fmt.Fprint(out, "\nProcessor time in µs per record of all servers + of the client, and bytes that the disks wrote per byte of the values.\n\n")
}

func median(all []sample, f func(sample) float64) float64 {
	return measure.Median(measure.Each(all, f))
}

func (s sample) ms50() float64 { return s.p50 }
func (s sample) ms99() float64 { return s.p99 }

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

func plural(partitions int) string {
	if partitions == 1 {
		return "1 partition"
	}
	return measure.Count(partitions) + " partitions"
}

// behind says whether a peer did not keep up in at least half of the passes.
func behind(all []sample) bool {
	return median(all, func(s sample) float64 {
		if s.keptUp() {
			return 0
		}
		return 1
	}) > 0
}

// cell has the medians of the passes.
func cell(all []sample) string {
	if len(all) == 0 {
		return "–"
	}
	rate := measure.Count(int(median(all, sample.rate))) + "/s"
	if behind(all) {
		rate = "**only " + rate + "**"
		if open := median(all, func(s sample) float64 { return float64(s.open) }); open > 0 {
			rate += ", " + measure.Count(int(open)) + " open"
		}
	}
	if all[0].p99 == 0 {
		return rate
	}
	return fmt.Sprintf("%s / %s, %s", short(median(all, sample.ms50)), short(median(all, sample.ms99)), rate)
}

// short writes a number with two digits that matter, or all before the point.
func short(f float64) string {
	switch {
	case f < 0.995:
		return fmt.Sprintf("%.2f", f)
	case f < 9.95:
		return fmt.Sprintf("%.1f", f)
	default:
		return measure.Count(int(f + 0.5))
	}
}

func ratio(one, other []sample) string {
	of := func(f func(sample) float64) string {
		figures := func(all []sample) (out []figure) {
			for _, s := range all {
				out = append(out, figure{pass: s.pass, value: f(s)})
			}
			return out
		}
		return figureRatio(figures(one), figures(other))
	}
	if len(one) == 0 || one[0].wanted == 0 {
		return of(sample.rate)
	}
	return of(sample.ms50) + " / " + of(sample.ms99)
}

func costs(all []sample) string {
	if len(all) == 0 {
		return "–"
	}
	if slices.ContainsFunc(all, func(s sample) bool { return s.records == 0 }) {
		return "no records"
	}
	each := func(d func(sample) time.Duration) string {
		return short(median(all, func(s sample) float64 { return d(s).Seconds() * 1e6 / float64(s.records) }))
	}
	return fmt.Sprintf("%s + %s µs, %.1f×", each(func(s sample) time.Duration { return s.cost.Server }),
		each(func(s sample) time.Duration { return s.cost.Client }),
		median(all, func(s sample) float64 { return float64(s.cost.Written) / float64(s.bytes) }))
}
