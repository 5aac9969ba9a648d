package main

import (
	"fmt"
	"os"
)

// mostAttempts is how often a row is measured in one pass at most.
const mostAttempts = 3

// leastStolen repeats an attempt while its steal is above limit, and returns the outcome with the
// least steal. The choice cannot favour a peer, because the outcomes are opaque here. An attempt
// that returns an error ends the repetition, and its outcome is returned only if it is the first.
func leastStolen[T any](limit float64, attempt func() (outcome T, steal float64, err error)) (T, error) {
	best, least, err := attempt()
	for n := 2; err == nil && least > limit && n <= mostAttempts; n++ {
		fmt.Fprintf(os.Stderr, "  steal %s is above %s: attempt %d of %d\n", percent(least), percent(limit), n, mostAttempts)
		outcome, steal, err := attempt()
		if err != nil {
			return best, err
		}
		if steal < least {
			best, least = outcome, steal
		}
	}
	return best, err
}

// stolen is a measurement that knows its steal time, as a fraction of all processor time.
type stolen interface{ stolen() float64 }

func (s sample) stolen() float64    { return s.cost.Steal }
func (s sqsSample) stolen() float64 { return s.cost.Steal }
func (f figure) stolen() float64    { return f.steal }

func highestSteal[T stolen](all []T) (most float64) {
	for _, one := range all {
		most = max(most, one.stolen())
	}
	return most
}

func percent(fraction float64) string { return fmt.Sprintf("%.1f %%", 100*fraction) }

// stealLegend explains the steal in the tables.
func stealLegend(limit float64) string {
	return fmt.Sprintf("Steal is the part of the processor time that the host of a virtual machine withheld. A row shows its highest sample.\n"+
		"Above %s all peers repeat the row, at most %d times. The attempt with the least steal counts, whatever its results.",
		percent(limit), mostAttempts-1)
}
