package queuecmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/protocol/queue"
)

type listCmd struct {
	connect.Connection
	cli.Format
}

type listedQueue struct {
	queue.Info
	ownName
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
	topics := make([]string, len(queues))
	for i, queue := range queues {
		topics[i] = queue.Name
	}
	own, rows := q.ownNames(ctx, topics...), []listedQueue{}
	for _, queue := range queues {
		if !q.outsideVHost(own, queue.Name) {
			rows = append(rows, listedQueue{queue, ownNameOf(own, queue.Name)})
		}
	}
	if c.JSON() {
		return cli.PrintJSON(std.Out, rows)
	}
	if len(rows) == 0 {
		fmt.Fprintln(std.Err, "no queues; create one with `balsa queue create NAME`")
		return nil
	}
	columns := []any{"name", "partitions", "replicas", "groups", "dead letters", "subscribes to"}
	if len(own) > 0 {
		columns = append(slices.Insert(columns, 1, any("vhost")), "topic")
	}
	g := cli.NewGrid(columns...)
	for _, queue := range rows {
		cells := append(nameCells(own, queue.Name), queue.Partitions, queue.Replicas,
			names(queue.Groups), names(queue.DeadLetters), names(queue.Subscriptions), queue.Name)
		g.Add(cells[:len(columns)]...)
	}
	g.Print(std.Out)
	for _, queue := range rows {
		if len(queue.Paused) > 0 {
			fmt.Fprintln(std.Err, pausedNote(queue.Name, queue.Paused...))
		}
	}
	return nil
}

// names writes a list in one cell.
func names(list []string) string { return cmp.Or(strings.Join(list, ","), "-") }
