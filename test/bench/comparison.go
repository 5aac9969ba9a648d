package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"balsa/test/bench/measure"
)

// comparison is a run in which the peers alternate at each row. The speed of a machine drifts, so
// the two sides of a ratio must be close in time. All clusters therefore run at once, and only one
// has load.
type comparison struct {
	*settings

	programs *programs
	running  map[string]*peer // by the name of the cluster
	trials   int              // begun so far
	results  *results
	failures []error
}

// measureInterleaved prints its results also if it is interrupted, or if a peer fails.
func measureInterleaved(ctx context.Context, s *settings, programs *programs) error {
	r := &results{warmUps: map[string][]warmth{}}
	c := &comparison{settings: s, programs: programs, running: map[string]*peer{}, results: r}
	defer c.stopAll()
	for pass := 0; len(s.rows(pass)) > 0 && ctx.Err() == nil; pass++ {
		c.prepare(ctx)
		for _, row := range s.rows(pass) {
			if c.measureRow(ctx, pass, row) != nil {
				break
			}
		}
	}
	if s.runs("partitions") {
		c.measureAlone(ctx)
	}
	c.stopAll()
	r.report(os.Stdout, s)
	if curves := r.curves(s.peers, s.rates); s.runs("curve") && len(curves) > 0 {
		fmt.Fprintln(os.Stderr, "chart:", s.chart)
		c.fail("chart", os.WriteFile(s.chart, []byte(drawChart(curves)), 0o644))
	}
	return cmp.Or(errors.Join(c.failures...), ctx.Err())
}

// fail records an error, if there is one. The run goes on.
func (c *comparison) fail(where string, err error) {
	if err != nil && !errors.Is(err, context.Canceled) {
		fmt.Fprintf(os.Stderr, "  failed: %s: %v\n", where, err)
		c.failures = append(c.failures, fmt.Errorf("%s: %w", where, err))
	}
}

// prepare starts and warms up the clusters that do not run. After the first pass these are the
// clusters that have lost a node.
func (c *comparison) prepare(ctx context.Context) {
	c.stopBroken()
	fresh := slices.DeleteFunc(c.firstPeers(), c.serves)
	for _, name := range fresh {
		if ctx.Err() == nil {
			c.fail(name, c.startCluster(ctx, name))
		}
	}
	for _, name := range fresh {
		if ctx.Err() == nil && c.serves(name) {
			c.warm(ctx, name)
		}
	}
}

// measureRow lets all peers measure a row, and keeps the attempt with the least steal. It returns
// an error only if ctx ends.
func (c *comparison) measureRow(ctx context.Context, pass int, row row) error {
	kept, err := leastStolen(c.mostSteal, func() (*results, float64, error) {
		attempt, steal := &results{pass: pass}, 0.0
		for _, name := range measure.Rotated(c.peers, pass) {
			if ctx.Err() != nil || !c.serves(name) {
				continue
			}
			where := fmt.Sprintf("pass %d of %d, %s, %s", pass+1, row.passes, row.name, name)
			fmt.Fprintln(os.Stderr, where)
			before := measure.ReadTicks()
			if err := c.runTrial(ctx, name, attempt, row.run); err != nil {
				// A failed trial may have no sample. Its attempt must not seem quiet for that.
				steal = max(steal, measure.ReadTicks().StealSince(before))
				c.fail(where, err)
				c.cleanUp(ctx, name)
			}
		}
		return attempt, max(steal, attempt.steal()), ctx.Err()
	})
	c.results.merge(kept)
	return err
}

// cleanUp deletes the topics of a failed trial. If that fails too, it stops the cluster.
func (c *comparison) cleanUp(ctx context.Context, peer string) {
	if c.stopBroken(); ctx.Err() != nil || !c.serves(peer) {
		return
	}
	cluster, _ := clusterOf(peer)
	if err := c.running[cluster].deleteTopics(ctx); err != nil {
		c.fail(cluster+", delete topics", err)
		c.stopClusters(func(name string) bool { return name == cluster })
	}
}

// measureAlone runs the passes of the partitions measurement, with one cluster at a time. A JVM
// that is still warm goes first. The measurement uses a cluster up, so each later JVM is warmed up
// again. Other clusters get no warm-up, because their memory would include its loads.
func (c *comparison) measureAlone(ctx context.Context) {
	peers, warm := c.restarting(), ""
	c.stopBroken()
	if i := slices.IndexFunc(peers, func(name string) bool { return isJVM(name) && c.serves(name) }); i >= 0 {
		warm, _ = clusterOf(peers[i])
		peers = measure.Rotated(peers, i)
	}
	c.stopClusters(func(cluster string) bool { return cluster != warm })
	for pass := range c.partitionPasses {
		for _, name := range measure.Rotated(peers, pass) {
			if ctx.Err() != nil {
				return
			}
			where := fmt.Sprintf("pass %d of %d, partitions, %s", pass+1, c.partitionPasses, name)
			fmt.Fprintln(os.Stderr, where)
			if !c.serves(name) {
				if c.fail(where, c.startCluster(ctx, name)); isJVM(name) && c.serves(name) {
					c.warm(ctx, name)
				}
			}
			if c.serves(name) {
				one := &results{pass: pass}
				c.fail(where, c.runTrial(ctx, name, one, (*trial).measurePartitions))
				c.results.merge(one)
			}
			c.stopAll()
		}
	}
}
