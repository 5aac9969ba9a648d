package recordcmd

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/client/loadgen"
)

type consumeCmd struct {
	options
	FetchBytes cli.Size `default:"52428800" help:"Bytes of one fetch at most."`
}

// Run reads the topic from its start to the end it has now, or to --records.
func (c *consumeCmd) Run(ctx context.Context, std *cli.Streams) error {
	if err := c.check(); err != nil {
		return err
	}
	if c.Topic == "" {
		return cli.Usagef("fill one with `balsa bench produce --topic NAME`", "--topic is missing")
	}
	read := ConsumeCmd{Connection: c.Connection, Topics: []string{c.Topic}}
	progress := newReadProgress()
	limit := int32(min(c.FetchBytes, math.MaxInt32))
	client, err := read.connect(ctx, Position{Kind: FromStart}, false, progress,
		kgo.FetchMaxBytes(limit), kgo.FetchMaxPartitionBytes(limit))
	if err != nil {
		return err
	}
	defer client.Close()
	settings := map[string]any{"fetch_bytes": limit}
	return c.measure(ctx, std, "consume", settings, 0, func(m *loadgen.Meter) error {
		return c.drain(ctx, read.newOutage(client, progress), m)
	})
}

// drain reads until the end.
func (c *consumeCmd) drain(ctx context.Context, outage *outage, m *loadgen.Meter) error {
	client, progress := outage.client, outage.progress
	for !progress.done() && m.Counts().Records < c.Records && (c.Duration == 0 || time.Since(m.Begin) < c.Duration) {
		pollCtx, cancel := context.WithTimeout(ctx, pollPause)
		fetches := client.PollFetches(pollCtx)
		cancel()
		if ctx.Err() != nil {
			return ctx.Err()
		}
		for _, err := range fetches.Errors() {
			if pollCtx.Err() == nil {
				return fmt.Errorf("read %s/%d: %w", err.Topic, err.Partition, err.Err)
			}
		}
		if fetches.NumRecords() > 0 {
			outage.noteAnswer()
		} else if err := outage.check(ctx); err != nil {
			return err
		}
		if fetches.Empty() {
			progress.skipGaps(ctx, client)
		}
		fetches.EachRecord(func(record *kgo.Record) {
			if progress.advance(record) && !record.Attrs.IsControl() {
				m.Done(len(record.Value), time.Time{}, nil)
			}
		})
	}
	return nil
}
