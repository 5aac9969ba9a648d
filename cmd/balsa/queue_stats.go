package main

import (
	"context"
	"fmt"
	"time"

	"balsa/internal/human"
)

type queueStatsCmd struct {
	connection
	output
	Name string `arg:"" optional:"" help:"Queue to show (default: all)."`
}

// Help is shown below the flags.
func (c *queueStatsCmd) Help() string {
	return `Prints a line for each group of a queue: how many messages wait, are in flight (received and not yet acknowledged), or are
delayed; how many dead letters its dead-letter topic has, which several groups may share; and the age of the oldest message
that is not done. Unknown numbers are dashes, in JSON -1. The group with the queue's name also gets the messages of the
queue's subscriptions, so they count there.`
}

// Run shows one queue or all, in the order of their names and those of their groups.
func (c *queueStatsCmd) Run(ctx context.Context, std *streams) error {
	q, ctx, done, err := c.limitedQueues(ctx)
	if err != nil {
		return err
	}
	defer done()
	var queues []string
	if c.Name != "" {
		queues = []string{c.Name}
	}
	stats, err := q.Stats(ctx, queues...)
	if err != nil {
		return q.explain(ctx, err)
	}
	if c.json() {
		return printJSON(std.out, stats)
	}
	if len(stats) == 0 {
		fmt.Fprintln(std.err, "no groups; `balsa queue create NAME` makes a queue with one")
		return nil
	}
	g := newGrid("queue", "group", "waiting", "in flight", "delayed", "dead letters", "oldest")
	for _, s := range stats {
		oldest := "-"
		if s.OldestSeconds >= 0 {
			oldest = human.Roughly(time.Duration(s.OldestSeconds * float64(time.Second)))
		}
		g.add(s.Queue, s.Group, count(s.Waiting), count(s.InFlight), count(s.Delayed), count(s.DeadLetters), oldest)
	}
	g.print(std.out)
	return nil
}
