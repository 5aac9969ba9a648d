package main

import (
	"cmp"
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/client/loadgen"
	"balsa/test/bench/measure"
)

// measureLatency sends at a fixed low rate to one partition while a consumer waits for the records.
func (t *trial) measureLatency(ctx context.Context) error {
	l := t.paced(t.topic("latency"), 1, t.rate, []int{pacedSize}, t.latency)
	return t.onTopic(ctx, l, func(cl *kgo.Client) error {
		consumer, err := t.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{
			l.topic: {0: kgo.NewOffset().At(0)},
		}))
		if err != nil {
			return err
		}
		defer consumer.Close()
		// The first record has made the topic ready.
		if err := consumer.PollFetches(ctx).Err(); err != nil {
			return fmt.Errorf("consume: %w", err)
		}
		m, err := measure.Start(t.pids)
		if err != nil {
			return err
		}
		e := loadgen.Exchange{
			Producers: []*kgo.Client{cl}, Consumers: []*kgo.Client{consumer}, Load: l.Load, Wait: t.drainTimeout,
			Sent: loadgen.NewMeter(), Received: loadgen.NewMeter(),
		}
		if err := e.Run(ctx); err != nil {
			return err
		}
		sent, err := sampleOf(l, e.Sent, m)
		if err != nil {
			return err
		}
		received, err := sampleOf(l, e.Received, m)
		received.open = sent.records + sent.open - received.records
		name := fmt.Sprintf("%s/s of %s B over 1 partition", measure.Count(t.rate), measure.Count(pacedSize))
		t.add(name, sent)
		t.add(name+", until consumed", received)
		return cmp.Or(err, ctx.Err())
	})
}
