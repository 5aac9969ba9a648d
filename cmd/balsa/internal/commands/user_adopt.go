package commands

import (
	"context"
	"fmt"
	"io"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
	"balsa/protocol/rules/owned"
)

type userAdoptCmd struct {
	connect.Connection
	Name        string `arg:"" name:"user" help:"User whose things to adopt; it may be deleted."`
	Plan        bool   `help:"Only list them."`
	SkipRefused bool   `help:"Leave out those for which you lack a right, instead of adopting none."`
}

// Help is shown below the flags.
func (c *userAdoptCmd) Help() string {
	return `With ACLs, groups, dead letters, schedules and bindings work with the rights of their owner.
This command makes you the owner of all that a user has set up. Read the list first: from then on
the broker does all of it with your rights.

Examples:
  balsa user adopt shop --plan
  balsa user adopt shop --as billing`
}

// Run checks the rights for all things before it adopts the first.
func (c *userAdoptCmd) Run(ctx context.Context, std *cli.Streams) error {
	client, err := c.Dial(ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	cluster := c.Operator(client)
	things, err := c.find(ctx, cluster)
	switch {
	case err != nil:
		return err
	case len(things) == 0:
		fmt.Fprintf(std.Err, "%s owns nothing that you may see\n", c.Name)
		return nil
	case c.Plan:
		printThings(std.Out, things)
		return nil
	}
	if err := operator.MayAdopt(things...); err != nil && !c.SkipRefused {
		return cli.Failf("--skip-refused adopts the others", "%w", err)
	}
	queues := queue.New(client)
	for _, t := range things {
		if t.Refusal != "" {
			cli.Warnf(std, "left out %s: %s", t, t.Refusal)
			continue
		}
		limited, cancel := context.WithTimeout(ctx, c.Timeout)
		err := cluster.Adopt(limited, queues, t)
		cancel()
		if err != nil {
			return cli.Failf("run this again for the rest", "adopt %s: %w", t, err)
		}
		fmt.Fprintf(std.Out, "adopted %s\n", t)
	}
	return nil
}

func (c *userAdoptCmd) find(ctx context.Context, cluster *operator.Cluster) (owned.Things, error) {
	if c.Name == "" {
		return nil, cli.Usagef("", "the name of the user is empty")
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	return cluster.Owned(ctx, owned.Query{User: c.Name})
}

func printThings(w io.Writer, things owned.Things) {
	for _, t := range things {
		if t.Dormant != "" {
			fmt.Fprintf(w, "  %s (dormant)\n", t)
		} else {
			fmt.Fprintf(w, "  %s\n", t)
		}
	}
}
