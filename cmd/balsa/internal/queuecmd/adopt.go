package queuecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/protocol/queue"
)

type adoptCmd struct {
	connect.Connection
	Names []string `arg:"" name:"name" help:"Queues, or topics that a queue subscribes to."`
	Group string   `short:"g" placeholder:"NAME" help:"Group to adopt (default: the one with the queue's name)."`
}

// Help is shown below the flags.
func (c *adoptCmd) Help() string {
	return `With ACLs, a queue keeps messages for a group and writes its dead letters with the rights of the group's owner: the user
who set it up. This command makes you the owner. Use it before the owner loses its rights, or when ` + "`balsa doctor`" + ` asks for it.
Look at the group first: the broker then does with your rights whatever the group was set up to do.

Examples:
  balsa queue adopt mail mail.dead
  balsa queue adopt events --group alerts`
}

// Run adopts one group after another, and stops at the first error.
func (c *adoptCmd) Run(ctx context.Context, std *cli.Streams) error {
	q, err := dialQueues(ctx, &c.Connection)
	if err != nil {
		return err
	}
	defer q.close()
	for _, name := range c.Names {
		if err := c.adopt(ctx, std, q, name); err != nil {
			return err
		}
	}
	return nil
}

func (c *adoptCmd) adopt(ctx context.Context, std *cli.Streams, q *queueClient, topic string) error {
	ctx, cancel := q.limited(ctx)
	defer cancel()
	group := cmp.Or(c.Group, topic)
	deadLetters, err := q.Adopt(ctx, group, topic)
	if errors.Is(err, queue.ErrNoOwners) {
		return cli.Failf("only brokers with --secure or --authorize need owners; `balsa doctor` shows their releases",
			"%w", err)
	}
	if err != nil {
		return q.explain(ctx, err)
	}
	if deadLetters != "" {
		deadLetters = ", with its dead letters in " + deadLetters
	}
	if _, err := fmt.Fprintf(std.Out, "adopted group %s of %s%s\n", group, topic, deadLetters); err != nil {
		return fmt.Errorf("write output: %w", err)
	}
	return nil
}
