package main

import (
	"context"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/test/bench/measure"
)

// A JVM compiles its code while it runs, and becomes quicker for minutes. So every peer gets rounds
// of load until agreeingRounds in a row differ by at most tolerance in each figure.
const (
	agreeingRounds = 3
	tolerance      = 0.10
	longestRound   = 20 * time.Second
)

// warmth is the outcome of a warm-up.
type warmth struct {
	took   time.Duration
	rounds [][]float64 // the figures of each round
}

// difference returns by which fraction the largest value of a figure exceeds its smallest in the
// last agreeingRounds, for the figure that differs most. It is infinite if rounds or values are
// missing.
func (w warmth) difference() float64 {
	if len(w.rounds) < agreeingRounds {
		return math.Inf(1)
	}
	last, most := w.rounds[len(w.rounds)-agreeingRounds:], 0.0
	for i := range last[0] {
		values := measure.Each(last, func(round []float64) float64 { return round[i] })
		if least := slices.Min(values); least <= 0 || math.IsNaN(least) {
			return math.Inf(1)
		}
		most = max(most, (slices.Max(values)-slices.Min(values))/slices.Min(values))
	}
	return most
}

func (w warmth) settled() bool { return w.difference() <= tolerance }

func (w warmth) String() string {
	text := fmt.Sprintf("%.0f s, %s, ", w.took.Seconds(), plainCount(len(w.rounds), "round"))
	switch {
	case len(w.rounds) == 0:
		return "none"
	case w.settled():
		return text + "settled"
	case math.IsInf(w.difference(), 0):
		return text + "**not settled**"
	default:
		return text + fmt.Sprintf("**not settled** (%.0f %%)", 100*w.difference())
	}
}

// settle runs rounds until they agree, or until one more would end after limit. A round loads the
// peer for the given time and returns its figures. A short limit has short rounds, and 0 has none.
func settle(limit time.Duration, round func(n int, length time.Duration) ([]float64, error)) (warmth, error) {
	var w warmth
	begun, length := time.Now(), min(longestRound, limit/(agreeingRounds+1))
	for last := time.Duration(0); length > 0 && !w.settled() && w.took+last <= limit; {
		figures, err := round(len(w.rounds)+1, length)
		if err != nil {
			return w, fmt.Errorf("warm up: %w", err)
		}
		last = time.Since(begun) - w.took
		w.rounds, w.took = append(w.rounds, figures), w.took+last
	}
	return w, nil
}

// warmUpRound takes the paths of all measurements: single records at a fixed rate, and batches of
// large and of small records that are read back. Its figures are the median latency at the fixed
// rate and the throughput of the large records.
func (t *turn) warmUpRound(ctx context.Context, n int, length time.Duration) ([]float64, error) {
	const partitions = 12
	if err := t.rest(ctx); err != nil {
		return nil, err
	}
	var paced, large, small sample
	for _, step := range []struct {
		load
		sent *sample
	}{
		{t.paced("", partitions, 5000, []int{pacedSize}, length/2), &paced},
		{t.fullSpeed("", workload{partitions, 1024}, length*2/5), &large},
		{t.fullSpeed("", workload{partitions, 100}, length/10), &small},
	} {
		l := step.load
		l.topic = fmt.Sprintf("bench-warm-up-%d-%.0f-%d", n, l.Rate, l.Sizes[0])
		if err := t.onTopic(ctx, l, func(cl *kgo.Client) (err error) {
			if *step.sent, err = produce(ctx, t.peer, cl, l); err == nil {
				_, err = replay(ctx, t.peer, l)
			}
			return err
		}); err != nil {
			return nil, err
		}
	}
	fmt.Fprintf(os.Stderr, "  warm-up round %d: p50 %s ms at 5,000/s; at full speed %s MB/s of 1 KiB, %s/s of 100 B\n",
		n, short(paced.p50), short(large.megabytes()), short(small.rate()))
	return []float64{paced.p50, large.rate()}, nil
}

// printWarmUps writes how long each peer took in each pass, and whether it settled.
func printWarmUps(out io.Writer, peers []string, all map[string][]warmth, figures string) {
	rows := [][]string{{"peer", "warm-up in each pass"}}
	for _, name := range peers {
		var texts []string
		for _, w := range all[name] {
			texts = append(texts, w.String())
		}
		rows = append(rows, []string{name, strings.Join(texts, "; ")})
	}
	measure.Table(out, rows)
	fmt.Fprintf(out, "\nA peer has settled when %d rounds in a row agree within %.0f %% in %s.\n\n", agreeingRounds, 100*tolerance, figures)
}
