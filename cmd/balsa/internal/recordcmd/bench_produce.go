package recordcmd

import (
	"cmp"
	"context"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/client/loadgen"
)

type produceCmd struct {
	options
	topicFlags
	loadFlags
}

// Run writes the load and reports it.
func (c *produceCmd) Run(ctx context.Context, std *cli.Streams) error {
	if err := cmp.Or(c.options.check(), c.loadFlags.check(1)); err != nil {
		return err
	}
	cleanup, err := c.prepare(ctx, std, &c.topicFlags)
	if err != nil {
		return err
	}
	defer cleanup()
	clients, err := c.producers(ctx, &c.loadFlags)
	if err != nil {
		return err
	}
	defer closeAll(clients)
	return c.measure(ctx, std, "produce", c.settings(), c.Rate, func(m *loadgen.Meter) error {
		return loadgen.Produce(ctx, clients, c.load(&c.loadFlags), m)
	})
}

func (o *options) load(l *loadFlags) loadgen.Load {
	return loadgen.Load{
		Records: o.Records, Duration: o.Duration, Rate: l.Rate, Sizes: []int{int(l.Size)},
		Silence: outageTimeouts * o.Timeout,
	}
}

func (l *loadFlags) settings() map[string]any {
	return map[string]any{
		"size": l.Size, "rate": l.Rate, "in_flight": l.InFlight, "producers": l.Producers, "acks": l.Acks,
		"compression": l.Compression, "linger_ms": float64(l.Linger.Microseconds()) / 1000, "batch_bytes": l.BatchBytes,
	}
}
