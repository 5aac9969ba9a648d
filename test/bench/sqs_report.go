package main

import (
	"fmt"
	"io"
	"time"

	"balsa/test/bench/measure"
)

// printSQS writes the table for one number of clients: a column for each peer, and how the first
// peer compares with each other one.
func printSQS(out io.Writer, peers []string, clients int, samples map[string][]sqsSample) {
	rows := [][]string{{plainCount(clients, "client"), peers[0]}}
	for _, name := range peers[1:] {
		rows[0] = append(rows[0], name, "÷ "+name)
	}
	add := func(title string, cell func([]sqsSample) string, ratio func(one, other []sqsSample) string) {
		row := []string{title, cell(samples[peers[0]])}
		for _, name := range peers[1:] {
			row = append(row, cell(samples[name]), ratio(samples[peers[0]], samples[name]))
		}
		rows = append(rows, row)
	}
	add("requests/s",
		func(all []sqsSample) string {
			return measure.Count(int(measure.Median(measure.Each(all, sqsSample.rate))))
		},
		func(one, other []sqsSample) string {
			return measure.Ratio(measure.Each(one, sqsSample.rate), measure.Each(other, sqsSample.rate))
		})
	for i, title := range append([]string{"all requests"}, sqsActions...) {
		// The latencies of all are the last ones.
		action := (i + len(sqsActions)) % (len(sqsActions) + 1)
		p50, p99 := percentile(action, 50), percentile(action, 99)
		add(title+", p50 / p99 in ms",
			func(all []sqsSample) string {
				return short(measure.Median(measure.Each(all, p50))) + " / " + short(measure.Median(measure.Each(all, p99)))
			},
			func(one, other []sqsSample) string {
				return measure.Ratio(measure.Each(one, p50), measure.Each(other, p50)) + " / " + measure.Ratio(measure.Each(one, p99), measure.Each(other, p99))
			})
	}
	server := perRequest(func(c measure.Cost) time.Duration { return c.Server })
	client := perRequest(func(c measure.Cost) time.Duration { return c.Client })
	add("µs of processor time per request, servers + clients",
		func(all []sqsSample) string {
			return short(measure.Median(measure.Each(all, server))) + " + " + short(measure.Median(measure.Each(all, client)))
		},
		func(one, other []sqsSample) string {
			return measure.Ratio(measure.Each(one, server), measure.Each(other, server))
		})
	add("steal", func(all []sqsSample) string { return percent(highestSteal(all)) }, func(_, _ []sqsSample) string { return "–" })
	measure.Table(out, rows)
	fmt.Fprintln(out)
}

func percentile(action int, p float64) func(sqsSample) float64 {
	return func(s sqsSample) float64 { return ms(measure.Percentile(s.latencies[action], p)) }
}

func perRequest(part func(measure.Cost) time.Duration) func(sqsSample) float64 {
	return func(s sqsSample) float64 {
		return part(s.cost).Seconds() * 1e6 / float64(len(s.latencies[len(sqsActions)]))
	}
}

func plainCount(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return measure.Count(n) + " " + what + "s"
}
