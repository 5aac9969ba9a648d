package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/exit"
	"balsa/cmd/balsa/internal/recordtext"
	"balsa/cmd/balsa/internal/show"
	"balsa/cmd/balsa/internal/stdio"
	"balsa/protocol/queue"
)

type queuePeekCmd struct {
	connect.Connection
	Name   string `arg:"" help:"Queue to look into."`
	Group  string `short:"g" placeholder:"NAME" help:"Group whose messages to show (default: the one with the queue's name)."`
	Max    int    `short:"n" default:"10" placeholder:"N" help:"Show the oldest N messages (default ${default})."`
	IDs    bool   `name:"ids" help:"Begin each line with the id of its message, for queue cancel."`
	Output string `short:"o" enum:"table,json" default:"table" help:"table, or json: one object per line."`
}

// Help is shown below the flags.
func (c *queuePeekCmd) Help() string {
	return `Shows messages that are not done, from the oldest on, whatever their state: they may be in flight, or delayed.`
}

// Run prints the messages.
func (c *queuePeekCmd) Run(ctx context.Context, std *stdio.Streams) error {
	if c.Max < 1 || c.Max > maxReceive {
		return exit.Usagef("", "--max must be 1 to %d", maxReceive)
	}
	if c.IDs && c.Output == "json" {
		return exit.Usagef("", "--ids and --output json exclude each other")
	}
	q, ctx, done, err := limitedQueues(ctx, &c.Connection)
	if err != nil {
		return err
	}
	defer done()
	records, err := q.Peek(ctx, c.Name, c.Group, c.Max)
	if err != nil {
		return q.explain(ctx, err)
	}
	if c.Output == "json" {
		for _, record := range records {
			if err := recordtext.PrintLine(std.Out, recordtext.NewJSON(record)); err != nil {
				return fmt.Errorf("write output: %w", err)
			}
		}
		return nil
	}
	if len(records) == 0 {
		fmt.Fprintln(std.Err, "no messages")
		return nil
	}
	if err := c.table(records).Write(std.Out); err != nil {
		return fmt.Errorf("write output: %w", err)
	}
	return nil
}

func (c *queuePeekCmd) table(records []*kgo.Record) *show.Grid {
	if c.IDs {
		g := show.NewGrid("id", "sent", "key", "value")
		for _, record := range records {
			g.Add(queue.IDOf(record).String(), clock(record.Timestamp), short(record.Key), short(record.Value))
		}
		return g
	}
	partition := "partition"
	subscribes := slices.ContainsFunc(records, func(r *kgo.Record) bool { return r.Topic != c.Name })
	if subscribes {
		partition = "topic/partition"
	}
	g := show.NewGrid(partition, "offset", "sent", "key", "value")
	for _, record := range records {
		var from any = int64(record.Partition)
		if subscribes {
			from = fmt.Sprintf("%s/%d", record.Topic, record.Partition)
		}
		g.Add(from, record.Offset, clock(record.Timestamp), short(record.Key), short(record.Value))
	}
	return g
}

// clock formats a time for a table. A record without a timestamp gets a dash.
func clock(t time.Time) string {
	if t.UnixMilli() == -1 {
		return "-"
	}
	return t.UTC().Format(time.RFC3339)
}

// maxCell is the number of characters that tables show of a key or a value.
const maxCell = 60

// short formats the beginning of a key or a value for a table.
func short(b []byte) string {
	text := []rune(cell(b))
	if len(text) > maxCell {
		return string(text[:maxCell-1]) + "…"
	}
	return string(text)
}
