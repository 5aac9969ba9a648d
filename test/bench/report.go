package main

import (
	"fmt"
	"io"
	"slices"
	"time"

	"balsa/test/bench/measure"
)

// results has the samples of each workload and peer, one a pass. Samples of different peers with
// the same index were taken one after the other.
type results struct {
	workloads []string // in the order in which they were first measured
	samples   map[string]map[string][]sample
}

func (r *results) add(workload, peer string, one sample) {
	if r.samples == nil {
		r.samples = map[string]map[string][]sample{}
	}
	if r.samples[workload] == nil {
		r.workloads = append(r.workloads, workload)
		r.samples[workload] = map[string][]sample{}
	}
	r.samples[workload][peer] = append(r.samples[workload][peer], one)
}

// print writes one table: a row for each workload, a column for each peer, and how the first peer
// compares with each other one.
func (r *results) print(out io.Writer, peers []string) {
	first := peers[0]
	rows := [][]string{{"workload", first}}
	for _, name := range peers[1:] {
		rows[0] = append(rows[0], name, "÷ "+name)
	}
	for _, workload := range r.workloads {
		all := r.samples[workload]
		row := []string{workload, cell(all[first])}
		for _, name := range peers[1:] {
			row = append(row, cell(all[name]), ratio(all[first], all[name]))
		}
		rows = append(rows, row)
	}
	measure.Table(out, rows)
	fmt.Fprint(out, "\nMedians of the passes: p50 / p99 in ms from the time when a record was due until it was acknowledged, and records/s.\n"+
		"**Only** marks a peer that did not keep up. Its open records were given up and count with their age.\n")
	if len(peers) > 1 {
		fmt.Fprintf(out, "÷: %s's p50 / p99 divided by those of the peer, or its records/s at full speed.\n", first)
	}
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
	fmt.Fprintln(out)
	measure.Table(out, rows)
	fmt.Fprintln(out, "\nProcessor time in µs per record of all servers + of the client, and bytes that the disks wrote per byte of the values.")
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

// cell has the medians of the passes.
func cell(all []sample) string {
	if len(all) == 0 {
		return "–"
	}
	rate := measure.Count(int(median(all, sample.rate))) + "/s"
	behind := median(all, func(s sample) float64 {
		if s.keptUp() {
			return 0
		}
		return 1
	})
	if behind > 0 {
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
		return measure.Ratio(measure.Each(one, f), measure.Each(other, f))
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
	each := func(d func(sample) time.Duration) string {
		return short(median(all, func(s sample) float64 { return d(s).Seconds() * 1e6 / float64(s.records) }))
	}
	return fmt.Sprintf("%s + %s µs, %.1f×", each(func(s sample) time.Duration { return s.cost.Server }),
		each(func(s sample) time.Duration { return s.cost.Client }),
		median(all, func(s sample) float64 { return float64(s.cost.Written) / float64(s.bytes) }))
}
