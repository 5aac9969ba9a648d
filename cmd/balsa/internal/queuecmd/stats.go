package queuecmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/human"
	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
)

type statsCmd struct {
	connect.Connection
	cli.Format
	Name string `arg:"" queue:"" optional:"" help:"Queue to show (default: all)."`
}

// Help is shown below the flags.
func (c *statsCmd) Help() string {
	return `Prints a line for each group of a queue. It counts the messages that wait, are in flight or are delayed.
A message is in flight from its delivery to its acknowledgement. The count of dead letters is for all groups of the
queue together. The line also shows for how long the oldest unfinished message has been due.

Unknown numbers are dashes, in JSON -1. The group with the queue's name also gets the messages of the
queue's subscriptions, so they count there. Notes below the table say why messages wait although they are due.

The last columns are the workers, the messages a second that came in and were finished in the last minute, and when
the waiting messages will be gone. All clients of SQS on one host count as one worker.`
}

// Run shows one queue or all, in the order of their names and those of their groups.
func (c *statsCmd) Run(ctx context.Context, std *cli.Streams) error {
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
	topics := make([]string, len(stats))
	for i, s := range stats {
		topics[i] = s.Queue
	}
	own := q.ownNames(ctx, topics...)
	stats = slices.DeleteFunc(stats, func(s queue.Stats) bool { return q.outsideVHost(own, s.Queue) })
	rows := make([]queueStatsRow, len(stats))
	for i, a := range c.Operator(q.kafka).QueueActivity(ctx, stats) {
		a.Samples = nil // a list of all queues would be huge
		rows[i] = queueStatsRow{stats[i], a, ownNameOf(own, stats[i].Queue)}
	}
	if c.JSON() {
		return cli.PrintJSON(std.Out, rows)
	}
	if len(stats) == 0 {
		fmt.Fprintln(std.Err, "no groups; `balsa queue create NAME` makes a queue with one")
		return nil
	}
	printQueueStats(std.Out, rows, own)
	for _, s := range stats {
		if i := slices.IndexFunc(s.Partitions, func(p queue.PartitionStats) bool { return p.Lag < 0 }); i >= 0 {
			p := s.Partitions[i]
			fmt.Fprintf(std.Err, "%s: some numbers are unknown, because partition %s/%d does not answer; see `balsa cluster status`\n",
				s.Queue, cmp.Or(p.Topic, s.Queue), p.Partition)
		}
		if s.Paused {
			fmt.Fprintln(std.Err, pausedNote(s.Queue, s.Group))
		}
		if s.Reserved {
			fmt.Fprintf(std.Err, "%s: %s\n", own.Label(s.Queue), operator.WhyReserved)
		}
		if s.InFlightLimit > 0 {
			fmt.Fprintf(std.Err, "%s: %s\n", s.Queue, inFlightNote(s))
		}
		name := own.Label(s.Queue)
		if s.Group != s.Queue {
			name += " for " + s.Group
		}
		if s.High+s.Low > 0 {
			fmt.Fprintf(std.Err, "%s: waiting by priority: %d high, %d normal, %d low\n", name, s.High, max(0, s.Waiting-s.High-s.Low), s.Low)
		}
		if s.Full != "" {
			fmt.Fprintf(std.Err, "%s: %s; %s\n", name, operator.WhyFull(s.Full), operator.FullRemedy)
		}
		for _, line := range operator.WhyHeld(s.Held) {
			fmt.Fprintf(std.Err, "%s: %s\n", name, line)
		}
		for _, a := range operator.WhyMisplaced(s.Misplaced, time.Now()) {
			fmt.Fprintf(std.Err, "%s: %s; %s\n", name, a.Problem, a.Remedy)
		}
		if s.DeadLettering > 0 {
			fmt.Fprintf(std.Err, "%s: group %s has given up %s that the broker has not written to %s yet; if that lasts, its log says why\n",
				s.Queue, s.Group, human.Plural(s.DeadLettering, "message"), cmp.Or(s.DeadLetterTopic, "the dead-letter topic"))
		}
	}
	return nil
}

// queueStatsRow is a group of a queue.
type queueStatsRow struct {
	queue.Stats
	operator.Activity
	ownName
}

func printQueueStats(w io.Writer, rows []queueStatsRow, own operator.QueueNames) {
	columns := []any{
		"queue", "group", "waiting", "in flight", "delayed", "dead letters", "oldest",
		"workers", "in", "out", "empty in",
	}
	if len(own) > 0 {
		columns = slices.Insert(columns, 1, any("vhost"))
	}
	g := cli.NewGrid(columns...)
	for _, s := range rows {
		oldest, empty := "-", cmp.Or(string(s.Trend), "-")
		if s.OldestSeconds >= 0 {
			oldest = human.Roughly(time.Duration(s.OldestSeconds * float64(time.Second)))
		}
		if s.EmptySeconds >= 0 {
			empty = human.Roughly(s.EmptyIn())
		}
		g.Add(append(nameCells(own, s.Queue), s.Group, cli.Count(s.Waiting), cli.Count(s.InFlight),
			cli.Count(s.Delayed), cli.Count(s.DeadLetters), oldest, cli.Count(s.Workers),
			cli.Number(operator.Rate(s.In)), cli.Number(operator.Rate(s.Out)), empty)...)
	}
	g.Print(w)
}

// inFlightNote explains why a group at its InFlightLimit gets no messages.
func inFlightNote(s queue.Stats) string {
	return fmt.Sprintf("group %s has reached its limit of %d messages in flight, so further ones wait; `balsa queue create --if-not-exists --max-in-flight N` raises it",
		s.Group, s.InFlightLimit)
}

// explainWaiting adds a reason to the error of a group that got no message although some wait.
func (q *queueClient) explainWaiting(ctx context.Context, name, group string, nothing error) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second) // the note must not hold up a script
	defer cancel()
	groups, _ := q.Describe(ctx, group)
	states := slices.Collect(maps.Values(groups[group][name]))
	if len(states) > 0 && states[0].Paused {
		return fmt.Errorf("%w; %s", nothing, pausedNote(name, group))
	}
	if !slices.ContainsFunc(states, func(s queue.State) bool { return s.InFlight >= 0 && s.Lag > s.InFlight+s.Delayed }) {
		return nothing
	}
	stats, _ := q.Stats(ctx, name)
	for _, s := range stats {
		if s.Group == group && s.Reserved {
			return fmt.Errorf("%w; %s", nothing, operator.WhyReserved)
		}
		if s.Group == group && s.InFlightLimit > 0 {
			return fmt.Errorf("%w; %s", nothing, inFlightNote(s))
		}
		if reasons := operator.WhyHeld(s.Held); s.Group == group && len(reasons) > 1 {
			return fmt.Errorf("%w; %s; `balsa queue stats %s` says more", nothing, reasons[0], name)
		} else if s.Group == group && len(reasons) == 1 {
			return fmt.Errorf("%w; %s", nothing, reasons[0])
		}
	}
	return nothing
}
