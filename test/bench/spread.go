package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/test/bench/measure"
)

// spread is a load of records that are sent one by one to many partitions round-robin, as by
// services with many topics.
type spread struct {
	rate       int // records per second
	partitions int32
}

func (w spread) String() string {
	return fmt.Sprintf("%s/s over %s", measure.Count(w.rate), plural(int(w.partitions)))
}

const (
	pacedSize       = 1024 // bytes of a value at a fixed rate
	curvePartitions = 12
)

// fixedRates returns the loads of the kinds spread and curve, with few partitions first. A load of
// both kinds is measured once.
func (s *settings) fixedRates() []spread {
	var all []spread
	if s.runs("spread") {
		all = append(all, s.spreads...)
	}
	if s.runs("curve") {
		for _, rate := range s.rates {
			all = append(all, spread{rate, curvePartitions})
		}
	}
	slices.SortFunc(all, func(a, b spread) int {
		return cmp.Or(cmp.Compare(a.partitions, b.partitions), cmp.Compare(a.rate, b.rate))
	})
	return slices.Compact(all)
}

func (t *trial) measureSpread(ctx context.Context, w spread) error {
	l := t.paced(t.topic("spread"), w.partitions, w.rate, []int{pacedSize}, t.latency)
	records := int64(l.Rate * l.Duration.Seconds())
	if err := t.fits(records, pacedSize); err != nil {
		return err
	}
	before := measure.ReadTicks()
	err := t.onTopic(ctx, l, func(cl *kgo.Client) error {
		sent, err := t.produceAndSync(ctx, cl, l)
		if err == nil {
			t.add(w.String(), sent)
		}
		return err
	})
	if errors.Is(err, errNotReady) {
		// No record was sent. The time that the first ones waited is a lower bound of the latency.
		t.add(w.String(), sample{
			wanted: w.rate, open: int(records), elapsed: readyTimeout, p50: ms(readyTimeout), p99: ms(readyTimeout),
			cost: measure.Cost{Steal: measure.ReadTicks().StealSince(before)},
		})
		return nil
	}
	return err
}

// fits refuses a load at a fixed rate that could fill the disk.
func (t *trial) fits(records int64, size int) error {
	if need := records * int64(size+recordOverhead); need > t.room {
		return fmt.Errorf("a replica needs %d MiB, and the disk has room for %d: shorten -latency, or name another -dir", need>>20, t.room>>20)
	}
	return nil
}
