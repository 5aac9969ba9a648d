package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

type groupDeleteCmd struct {
	connection
	confirmation
	Groups []string `arg:"" name:"group" help:"Groups to delete. They must have no members."`
}

// Run deletes each group and reports each.
func (c *groupDeleteCmd) Run(ctx context.Context, std *streams) error {
	admin, limited, done, err := c.admin(ctx)
	if err != nil {
		return err
	}
	defer done()
	var losses []string
	for _, name := range c.Groups {
		group, err := c.existingGroup(limited, admin, name)
		if err != nil {
			return err
		}
		// A queue keeps a message only for its groups. A group with members is not deleted.
		if waiting := group.Lag.Total(); group.ProtocolType == shareProtocol && waiting > 0 && len(group.Members) == 0 {
			losses = append(losses, "group "+name+" with "+plural(waiting, "message"))
		}
	}
	if err := c.confirmLoss(ctx, std, strings.Join(losses, " and ")); err != nil {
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
		if err := withMessage(response.Err, response.ErrMessage); err != nil {
			failed = errors.Join(failed, fmt.Errorf("delete group %s: %w", response.Group, err))
			continue
		}
		fmt.Fprintf(std.out, "deleted group %s\n", response.Group)
	}
	return failed
}
