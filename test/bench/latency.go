package main

import (
	"cmp"
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/loadgen"
	"balsa/test/bench/measure"
)

const latencySize = 1024

// measureLatency sends at a fixed low rate to one partition while a consumer waits for the records.
func measureLatency(ctx context.Context, s *settings, p *peer, add func(string, sample)) error {
	l := s.paced("bench-latency", 1, s.rate, []int{latencySize}, s.latency)
	return p.onTopic(ctx, l, func(cl *kgo.Client) error {
		consumer, err := p.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{
			l.topic: {0: kgo.NewOffset().At(0)},
		}))
		if err != nil {
			return err
		}
		defer consumer.Close()
		if err := consumer.PollFetches(ctx).Err(); err != nil { // the record that made the topic ready
			return fmt.Errorf("consume: %w", err)
		}
		m, err := measure.Start(p.pids)
		if err != nil {
			return err
		}
		e := loadgen.Exchange{Producers: []*kgo.Client{cl}, Consumer: consumer, Load: l.Load, Wait: s.patience, Sent: loadgen.NewMeter(), Received: loadgen.NewMeter()}
		if err := e.Run(ctx); err != nil {
			return err
		}
		sent, err := sampleOf(l, e.Sent, m)
		if err != nil {
			return err
		}
		received, err := sampleOf(l, e.Received, m)
		received.open = sent.records + sent.open - received.records
		name := fmt.Sprintf("%s/s of %s B over 1 partition", measure.Count(s.rate), measure.Count(latencySize))
		add(name, sent)
		add(name+", until consumed", received)
		return cmp.Or(err, ctx.Err())
	})
}
