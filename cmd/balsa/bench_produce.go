package main

import (
	"cmp"
	"context"

	"balsa/cmd/balsa/internal/stdio"
	"balsa/internal/loadgen"
)

type benchProduceCmd struct {
	benchOptions
	benchTopic
	benchLoad
}

// Run writes the load and reports it.
func (c *benchProduceCmd) Run(ctx context.Context, std *stdio.Streams) error {
	if err := cmp.Or(c.benchOptions.check(), c.benchLoad.check(1)); err != nil {
		return err
	}
	cleanup, err := c.prepare(ctx, &c.benchTopic)
	if err != nil {
		return err
	}
	defer cleanup()
	clients, err := c.producers(ctx, &c.benchLoad)
	if err != nil {
		return err
	}
	defer closeAll(clients)
	return c.measure(ctx, std, "produce", c.settings(), c.Rate, func(m *loadgen.Meter) error {
		return loadgen.Produce(ctx, clients, c.load(&c.benchLoad), m)
	})
}

func (o *benchOptions) load(l *benchLoad) loadgen.Load {
	return loadgen.Load{Records: o.Records, Duration: o.Duration, Rate: l.Rate, Sizes: []int{int(l.Size)}}
}

func (l *benchLoad) settings() map[string]any {
	return map[string]any{
		"size": l.Size, "rate": l.Rate, "in_flight": l.InFlight, "producers": l.Producers, "acks": l.Acks,
		"compression": l.Compression, "linger_ms": float64(l.Linger.Microseconds()) / 1000, "batch_bytes": l.BatchBytes,
	}
}
