package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"balsa/cmd/balsa/internal/ask"
	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/inspect"
	"balsa/cmd/balsa/internal/stdio"
)

type groupDeleteCmd struct {
	connect.Connection
	ask.Confirmation
	Groups []string `arg:"" name:"group" help:"Groups to delete. They must have no members."`
}

// Run deletes each group and reports each.
func (c *groupDeleteCmd) Run(ctx context.Context, std *stdio.Streams) error {
	client, limited, done, err := c.Kafka(ctx)
	if err != nil {
		return err
	}
	defer done()
	cluster := c.Operator(client)
	var losses []string
	for _, name := range c.Groups {
		group, err := cluster.Group(limited, name)
		if err != nil {
			return inspect.Explain(limited, cluster, err)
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
