package main

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/show"
	"balsa/cmd/balsa/internal/stdio"
	"balsa/internal/human"
	"balsa/protocol/queue"
)

type queueStatsCmd struct {
	connect.Connection
	show.Format
	Name string `arg:"" optional:"" help:"Queue to show (default: all)."`
}

// Help is shown below the flags.
func (c *queueStatsCmd) Help() string {
	return `Prints a line for each group of a queue: how many messages wait, are in flight (received and not yet acknowledged), or are
delayed; how many dead letters the queue has, of all its groups; and the age of the oldest message
that is not done. Unknown numbers are dashes, in JSON -1. The group with the queue's name also gets the messages of the
queue's subscriptions, so they count there.`
}

// Run shows one queue or all, in the order of their names and those of their groups.
func (c *queueStatsCmd) Run(ctx context.Context, std *stdio.Streams) error {
	q, ctx, done, err := limitedQueues(ctx, &c.Connection)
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
	if c.JSON() {
		return show.JSON(std.Out, stats)
	}
	if len(stats) == 0 {
		fmt.Fprintln(std.Err, "no groups; `balsa queue create NAME` makes a queue with one")
		return nil
	}
	g := show.NewGrid("queue", "group", "waiting", "in flight", "delayed", "dead letters", "oldest")
	for _, s := range stats {
		oldest := "-"
		if s.OldestSeconds >= 0 {
			oldest = human.Roughly(time.Duration(s.OldestSeconds * float64(time.Second)))
		}
		g.Add(s.Queue, s.Group, show.Count(s.Waiting), show.Count(s.InFlight), show.Count(s.Delayed), show.Count(s.DeadLetters), oldest)
	}
	g.Print(std.Out)
	for _, s := range stats {
		if s.InFlightLimit > 0 {
			fmt.Fprintf(std.Err, "%s: %s\n", s.Queue, inFlightNote(s))
		}
		if s.DeadLettering > 0 {
			fmt.Fprintf(std.Err, "%s: group %s has given up %s that the broker has not written to %s yet; if that lasts, its log says why\n",
				s.Queue, s.Group, human.Plural(s.DeadLettering, "message"), cmp.Or(s.DeadLetterTopic, "the dead-letter topic"))
		}
	}
	return nil
}

// inFlightNote explains why a group at its InFlightLimit gets no messages.
func inFlightNote(s queue.Stats) string {
	return fmt.Sprintf("group %s has reached its limit of %d messages in flight, so further ones wait; `balsa queue create --if-not-exists --max-in-flight N` raises it",
		s.Group, s.InFlightLimit)
}

// explainInFlight adds inFlightNote to the error of a group that got no message, if it applies.
func (q *queueClient) explainInFlight(ctx context.Context, name, group string, nothing error) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second) // the note must not hold up a script
	defer cancel()
	groups, _ := q.Describe(ctx, group)
	if !slices.ContainsFunc(slices.Collect(maps.Values(groups[group][name])), func(s queue.State) bool { return s.InFlight > 0 && s.Lag > s.InFlight+s.Delayed }) {
		return nothing
	}
	stats, _ := q.Stats(ctx, name)
	for _, s := range stats {
		if s.Group == group && s.InFlightLimit > 0 {
			return fmt.Errorf("%w; %s", nothing, inFlightNote(s))
		}
	}
	return nothing
}
