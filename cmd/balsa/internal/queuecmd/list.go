package queuecmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
)

type listCmd struct {
	connect.Connection
	cli.Format
}

// Run lists the topics that are queues, sorted by name.
func (c *listCmd) Run(ctx context.Context, std *cli.Streams) error {
	q, ctx, done, err := limitedQueues(ctx, &c.Connection)
	if err != nil {
		return err
	}
	defer done()
	queues, err := q.List(ctx)
	if err != nil {
		return err
	}
	if c.JSON() {
		return cli.PrintJSON(std.Out, queues)
	}
	if len(queues) == 0 {
		fmt.Fprintln(std.Err, "no queues; create one with `balsa queue create NAME`")
		return nil
	}
	g := cli.NewGrid("name", "partitions", "replicas", "groups", "dead letters", "subscribes to")
	for _, queue := range queues {
		g.Add(queue.Name, queue.Partitions, queue.Replicas, names(queue.Groups), names(queue.DeadLetters), names(queue.Subscriptions))
	}
	g.Print(std.Out)
	for _, queue := range queues {
		if len(queue.Paused) > 0 {
			fmt.Fprintln(std.Err, pausedNote(queue.Name, queue.Paused...))
		}
	}
	return nil
}

// names writes a list in one cell.
func names(list []string) string { return cmp.Or(strings.Join(list, ","), "-") }
