package queuecmd

import (
	"context"
	"fmt"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/human"
)

type purgeCmd struct {
	connect.Connection
	cli.Format
	Name    string `arg:"" queue:"" help:"Queue to empty."`
	Execute bool   `short:"y" aliases:"yes" help:"Delete them. Without this flag the command only shows how many there are."`
}

// Help is shown below the flags.
func (c *purgeCmd) Help() string {
	return `Deletes all messages that the queue has now, for all of its groups, including those in flight or delayed. Messages that are
sent meanwhile stay. The deleted messages do not become dead letters, and existing dead letters stay. Messages of topics to
which the queue subscribes are gone from the queue, but stay in their topics.

Jobs that are running go on, but no longer count for --per-key or --ordered: the next message of their key can run beside them.`
}

// Run prints the number of messages. With --execute it deletes them.
func (c *purgeCmd) Run(ctx context.Context, std *cli.Streams) error {
	q, ctx, done, err := limitedQueues(ctx, &c.Connection)
	if err != nil {
		return err
	}
	defer done()
	running := runningJobs(ctx, q, c.Name)
	count := q.Purge
	if !c.Execute {
		count = q.Purgeable
	}
	partitions, err := count(ctx, c.Name)
	if err != nil {
		return q.explainSubscription(ctx, err)
	}
	if running != "" {
		cli.Warnf(std, "%s: such jobs go on after a purge, and the next message of their key can run beside them",
			running)
	}
	if c.JSON() {
		return cli.PrintJSON(std.Out, map[string]any{"queue": c.Name, "executed": c.Execute, "partitions": partitions})
	}
	g := cli.NewGrid("partition", "start", "end", "messages")
	total := int64(0)
	for _, p := range partitions {
		var partition any = int64(p.Partition)
		if p.Topic != "" {
			partition = fmt.Sprintf("%s/%d", p.Topic, p.Partition)
		}
		g.Add(partition, p.Start, p.End, p.Messages)
		total += p.Messages
	}
	g.Print(std.Out)
	if c.Execute {
		fmt.Fprintf(std.Err, "queue %s: %s deleted\n", q.label(c.Name), human.Plural(total, "message"))
		return nil
	}
	fmt.Fprintln(std.Err, "nothing deleted yet; add --execute to do it")
	return nil
}

// runningJobs says how many messages are in flight. It is empty if there are certainly none.
func runningJobs(ctx context.Context, q *queueClient, name string) string {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	groups, err := q.Stats(ctx, name)
	running, known := int64(0), err == nil
	for i := range groups {
		running += max(groups[i].InFlight, 0)
		known = known && groups[i].InFlight >= 0
	}
	switch {
	case running > 0:
		return human.Plural(running, "message") + " in flight"
	case !known:
		return "messages may be in flight"
	}
	return ""
}
