package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/test/bench/measure"
)

// spread is a load of small records that are sent one by one to many partitions in turn, as by
// services with many topics.
type spread struct {
	rate       int // records per second
	partitions int32
}

// spreadSizes are the lengths of the values, in turn.
var spreadSizes = []int{200, 300, 500, 1024}

func measureSpread(ctx context.Context, s *settings, p *peer, w spread, add func(string, sample)) error {
	l := s.paced(fmt.Sprintf("bench-spread-%d-%d", w.rate, w.partitions), w.partitions, w.rate, spreadSizes, s.latency)
	var sent sample
	err := p.onTopic(ctx, l, func(cl *kgo.Client) (err error) {
		sent, err = produce(ctx, p, cl, l)
		return err
	})
	if errors.Is(err, errNotReady) {
		sent, err = sample{wanted: w.rate, open: int(l.Rate * l.Duration.Seconds()), elapsed: readyTimeout}, nil
	}
	if err == nil {
		add(fmt.Sprintf("%s/s over %s", measure.Count(w.rate), plural(int(w.partitions))), sent)
	}
	return err
}

// warmUp puts the same load on every peer before anything is measured, because a JVM compiles its
// code while it runs.
func warmUp(ctx context.Context, s *settings, p *peer) error {
	l := s.paced("bench-warm-up", 12, 5000, spreadSizes, s.warmUp)
	return p.onTopic(ctx, l, func(cl *kgo.Client) error {
		_, err := produce(ctx, p, cl, l)
		return err
	})
}
