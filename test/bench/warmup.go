package main

import (
	"context"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/test/bench/measure"
)

// A JVM compiles its code while it runs, and becomes quicker for minutes. So it gets rounds of load
// until agreeingRounds in a row differ by at most tolerance in each figure.
const (
	agreeingRounds = 3
	tolerance      = 0.10
	longestRound   = 20 * time.Second
)

// warmth is the outcome of a warm-up.
type warmth struct {
	took   time.Duration
	rounds [][]float64 // the figures of each round that counts
	stolen int         // rounds that do not count, because they had too much steal
	once   bool        // the peer is no JVM, and need not stabilize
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

func (w warmth) stable() bool { return w.difference() <= tolerance }

func (w warmth) String() string {
	all := len(w.rounds) + w.stolen
	text := fmt.Sprintf("%.0f s, %s, ", w.took.Seconds(), plainCount(all, "round"))
	if w.stolen > 0 {
		text += fmt.Sprintf("%d with too much steal, ", w.stolen)
	}
	switch {
	case all == 0:
		return "none"
	case w.once:
		return text + "no JVM"
	case w.stable():
		return text + "settled"
	case math.IsInf(w.difference(), 0):
		return text + "**not settled**"
	default:
		return text + fmt.Sprintf("**not settled** (%.0f %%)", 100*w.difference())
	}
}

// round loads a peer for the given time, and returns its figures and their highest steal.
type round func(length time.Duration) (figures []float64, steal float64, err error)

// stabilize warms a peer up. A JVM gets rounds until they agree, or until one more would end after
// the limit of -warm-up. A round with too much steal takes its time, but the comparison skips it.
// Other peers get one round. A short limit has short rounds, and 0 has none.
func (s *settings) stabilize(peer string, run round) (warmth, error) {
	w := warmth{once: !isJVM(peer)}
	begun, length := time.Now(), min(longestRound, s.warmUp/(agreeingRounds+1))
	for last := time.Duration(0); length > 0 && !w.stable() && w.took+last <= s.warmUp; {
		figures, steal, err := run(length)
		if err != nil {
			return w, fmt.Errorf("warm up: %w", err)
		}
		last = time.Since(begun) - w.took
		w.took += last
		if steal > s.mostSteal && !w.once {
			w.stolen++
			continue
		}
		if w.rounds = append(w.rounds, figures); w.once {
			break
		}
	}
	return w, nil
}

// warm warms up the cluster of a peer. If that fails it stops the cluster, because a cold peer must
// not be measured.
func (c *comparison) warm(ctx context.Context, peer string) {
	cluster, _ := clusterOf(peer)
	fmt.Fprintf(os.Stderr, "warm up %s\n", cluster)
	w, err := c.stabilize(peer, func(length time.Duration) (figures []float64, steal float64, err error) {
		err = c.runTrial(ctx, peer, nil, func(t *trial, ctx context.Context) (err error) {
			figures, steal, err = t.warmUpRound(ctx, length)
			return err
		})
		return figures, steal, err
	})
	if err != nil {
		c.fail(cluster, err)
		c.stopClusters(func(name string) bool { return name == cluster })
		return
	}
	fmt.Fprintf(os.Stderr, "  warm-up: %v\n", w)
	c.results.warmUps[cluster] = append(c.results.warmUps[cluster], w)
}

// warmUpRound takes the paths of all measurements: single records at a fixed rate, and batches of
// large and of small records that are read back. The other peers of the cluster get a short load,
// because their topic config takes other paths. The figures are the median latency at the fixed
// rate and the throughput of the large records.
func (t *trial) warmUpRound(ctx context.Context, length time.Duration) (figures []float64, steal float64, err error) {
	const partitions, rate = 12, 5000
	type step struct {
		on *peer
		load
	}
	steps := []step{
		{t.peer, t.paced("", partitions, rate, []int{pacedSize}, length/2)},
		{t.peer, t.fullSpeed("", workload{partitions, 1024}, length*2/5)},
		{t.peer, t.fullSpeed("", workload{partitions, 100}, length/10)},
	}
	cluster, _ := clusterOf(t.name)
	for _, other := range t.sharing(cluster)[1:] {
		_, config := clusterOf(other)
		steps = append(steps, step{t.with(config), t.paced("", partitions, rate, []int{pacedSize}, length/10)})
	}
	sent := make([]sample, len(steps))
	for i, step := range steps {
		step.topic = t.topic(fmt.Sprintf("warm-up-%d", i+1))
		if err := step.on.onTopic(ctx, step.load, func(cl *kgo.Client) (err error) {
			if sent[i], err = produce(ctx, step.on, cl, step.load); err == nil {
				_, err = replay(ctx, step.on, step.load)
			}
			return err
		}); err != nil {
			return nil, 0, err
		}
	}
	paced, large, small := sent[0], sent[1], sent[2]
	steal = max(paced.stolen(), large.stolen())
	fmt.Fprintf(os.Stderr, "  round: p50 %s ms at 5,000/s; at full speed %s MB/s of 1 KiB, %s/s of 100 B; steal %s\n",
		short(paced.p50), short(large.megabytes()), short(small.rate()), percent(steal))
	return []float64{paced.p50, large.rate()}, steal, nil
}

// printWarmUps writes how long each start of a cluster was warmed up, and whether it became stable.
func printWarmUps(out io.Writer, all map[string][]warmth, mostSteal float64, figures string) {
	if len(all) == 0 {
		return
	}
	rows := [][]string{{"cluster", "warm-up"}}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		var texts []string
		for _, w := range all[name] {
			texts = append(texts, w.String())
		}
		rows = append(rows, []string{name, strings.Join(texts, "; ")})
	}
	measure.Table(out, rows)
	fmt.Fprintf(out, "\nA JVM has settled when %d rounds in a row agree within %.0f %% in %s.\n"+
		"Rounds with more than %s of steal time do not count. Other peers get one round.\n\n", agreeingRounds, 100*tolerance, figures, percent(mostSteal))
}
