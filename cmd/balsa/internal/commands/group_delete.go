package commands

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
)

type groupDeleteCmd struct {
	connect.Connection
	cli.Confirmation
	Groups []string `arg:"" name:"group" help:"Groups to delete. They must have no members."`
}

// Run deletes each group and reports each.
func (c *groupDeleteCmd) Run(ctx context.Context, std *cli.Streams) error {
	cluster, limited, done, err := c.Operate(ctx)
	if err != nil {
		return err
	}
	defer done()
	var losses []string
	for _, name := range c.Groups {
		group, err := cluster.Group(limited, name)
		if err != nil {
			return cli.ExplainTopicError(limited, cluster, err)
		}
		if loss := group.Loss(); loss != "" {
			losses = append(losses, loss)
		}
	}
	if err := c.ConfirmLoss(ctx, std, strings.Join(losses, " and ")); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout) // the answer may have taken long
	defer cancel()
	var failed error
	for _, group := range slices.Compact(slices.Sorted(slices.Values(c.Groups))) {
		if err := cluster.DeleteGroup(ctx, group); err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		fmt.Fprintf(std.Out, "deleted group %s\n", group)
	}
	return failed
}
