package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/client/loadgen"
	"balsa/test/bench/measure"
)

// eventTimeout bounds an event of the tails measurement.
const eventTimeout = 5 * time.Minute

// declareEvents declares the flags of the tails measurement.
func (s *settings) declareEvents(flags *flag.FlagSet) {
	declareChoice(flags, "events", "events of the tails measurement", eventNames(), &s.events)
	flags.Int64Var(&s.eventBytes, "event-bytes", 1.5e9, "size of the topic to which an event happens")
	flags.DurationVar(&s.window, "window", 5*time.Second, "least length of the load beside an event")
}

// measureTail measures the latency of a quiet partition while an event happens on its cluster. A
// longer load would hide a stall in its percentiles, so the load ends with the event, unless that
// takes less than the window.
func (t *trial) measureTail(ctx context.Context, e event) error {
	quiet := t.paced(t.topic("quiet"), 1, t.rate, []int{pacedSize}, eventTimeout)
	err := t.onTopic(ctx, quiet, func(cl *kgo.Client) error {
		ctx, cancel := context.WithTimeout(ctx, eventTimeout)
		defer cancel()
		happen, err := e.prepare(&scene{trial: t, quiet: quiet.topic, other: t.topic("other")}, ctx)
		if err = cmp.Or(err, syncDisk(t.dir)); err != nil {
			return fmt.Errorf("prepare: %w", err)
		}
		before := measure.ReadTicks()
		latency, took, err := t.produceDuring(ctx, cl, quiet, happen)
		if err != nil {
			return err
		}
		steal := measure.ReadTicks().StealSince(before)
		t.note(&t.results.tails, e.name+", p50", figure{value: latency.P50, steal: steal})
		t.note(&t.results.tails, e.name+", p99", figure{value: latency.P99, steal: steal})
		t.note(&t.results.tails, e.name+", length in s", figure{value: took.Seconds(), steal: steal})
		return nil
	})
	return cmp.Or(err, t.deleteTopics(ctx))
}

// produceDuring sends a load until happen has returned and the window has passed. It returns the
// load's latency, and how long happen took.
func (t *trial) produceDuring(
	ctx context.Context, cl *kgo.Client, l load, happen func() error,
) (loadgen.Latency, time.Duration, error) {
	producing, stop := context.WithCancel(ctx)
	defer stop()
	meter, produced := loadgen.NewMeter(), make(chan error, 1)
	go func() { produced <- loadgen.Produce(producing, []*kgo.Client{cl}, l.Load, meter) }()
	err := happen()
	took := time.Since(meter.Begin)
	err = cmp.Or(err, measure.Sleep(ctx, t.window-took))
	stop()
	err = cmp.Or(err, <-produced, meter.Counts().Err)
	return meter.Latency(), took, err
}
