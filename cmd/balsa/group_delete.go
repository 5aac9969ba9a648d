package main

import (
	"context"
	"errors"
	"fmt"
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
	admin, limited, done, err := c.Admin(ctx)
	if err != nil {
		return err
	}
	defer done()
	var losses []string
	for _, name := range c.Groups {
		group, err := existingGroup(limited, &c.Connection, admin, name)
		if err != nil {
			return err
		}
		if loss := groupLoss(name, group); loss != "" {
			losses = append(losses, loss)
		}
	}
	if err := c.ConfirmLoss(ctx, std, strings.Join(losses, " and ")); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout) // the answer may have taken long
	defer cancel()
	responses, err := admin.DeleteGroups(ctx, c.Groups...)
	if err != nil {
		return err
	}
	var failed error
	for _, response := range responses.Sorted() {
		if err := inspect.WithMessage(response.Err, response.ErrMessage); err != nil {
			failed = errors.Join(failed, fmt.Errorf("delete group %s: %w", response.Group, err))
			continue
		}
		fmt.Fprintf(std.Out, "deleted group %s\n", response.Group)
	}
	return failed
}

// groupLoss names the messages that a share group has not finished: a queue keeps a message only for
// its groups. It is empty for a group with members, whose deletion will be refused.
func groupLoss(name string, group groupLag) string {
	if group.ProtocolType != shareProtocol || len(group.Members) > 0 {
		return ""
	}
	var messages int64
	for _, partition := range group.Lag.Sorted() {
		messages = addKnown(messages, partition.Lag)
	}
	return lossOf("group "+name, messages, "message")
}
