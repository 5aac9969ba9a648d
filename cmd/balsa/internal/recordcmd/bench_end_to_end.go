package recordcmd

import (
	"cmp"
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/client/loadgen"
)

type endToEndCmd struct {
	options
	topicFlags
	loadFlags
}

// Run writes and reads in one process, whose monotonic clock measures both ends.
func (c *endToEndCmd) Run(ctx context.Context, std *cli.Streams) error {
	if err := cmp.Or(c.options.check(), c.loadFlags.check(loadgen.StampSize)); err != nil {
		return err
	}
	cleanup, err := c.prepare(ctx, std, &c.topicFlags)
	if err != nil {
		return err
	}
	defer cleanup()
	read := ConsumeCmd{Connection: c.Connection, Topics: []string{c.Topic}}
	consumer, err := read.connect(ctx, Position{Kind: fromEnd}, true, newReadProgress())
	if err != nil {
		return err
	}
	defer consumer.Close()
	clients, err := c.producers(ctx, &c.loadFlags)
	if err != nil {
		return err
	}
	defer closeAll(clients)
	return c.measure(ctx, std, "end-to-end", c.settings(), c.Rate, func(received *loadgen.Meter) error {
		sent := loadgen.NewMeter()
		exchange := loadgen.Exchange{
			Producers: clients, Consumers: []*kgo.Client{consumer}, Load: c.load(&c.loadFlags), Wait: c.Timeout,
			Sent: sent, Received: received,
		}
		if err := exchange.Run(ctx); err != nil {
			return err
		}
		acknowledged := sent.Counts()
		if back := received.Counts().Records; back < acknowledged.Records {
			return cli.Failf("", "only %d of %d acknowledged records came back", back, acknowledged.Records)
		}
		for range acknowledged.Failed + acknowledged.Open {
			received.Done(0, time.Time{}, cmp.Or(acknowledged.Err, errNoAnswer))
		}
		return nil
	})
}
