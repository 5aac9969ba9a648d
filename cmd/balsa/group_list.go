package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"

	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/show"
	"balsa/cmd/balsa/internal/stdio"
	"balsa/internal/coordinators"
)

type groupListCmd struct {
	connect.Connection
	show.Format
}

type listedGroup struct {
	Group       string `json:"group"`
	State       string `json:"state"`
	Protocol    string `json:"protocol_type"`
	Coordinator int32  `json:"coordinator"`
}

// Run lists the groups, sorted by name.
func (c *groupListCmd) Run(ctx context.Context, std *stdio.Streams) error {
	client, ctx, done, err := c.Kafka(ctx)
	if err != nil {
		return err
	}
	defer done()
	var listed kadm.ListedGroups
	err = coordinators.Retry(ctx, client, c.Timeout, nil, func() error {
		listed, err = kadm.NewClient(client).ListGroups(ctx)
		if shards, ok := errors.AsType[*kadm.ShardErrors](err); ok {
			return shards.Errs[0].Err // ShardErrors does not unwrap
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("list the groups: %w", err)
	}
	groups := []listedGroup{}
	for _, group := range listed.Sorted() {
		groups = append(groups, listedGroup{group.Group, group.State, group.ProtocolType, group.Coordinator})
	}
	if c.JSON() {
		return show.JSON(std.Out, groups)
	}
	if len(groups) == 0 {
		fmt.Fprintln(std.Err, "no groups; `balsa consume TOPIC --group NAME` makes one")
		return nil
	}
	g := show.NewGrid("group", "state", "protocol type", "coordinator")
	for _, group := range groups {
		g.Add(group.Group, group.State, group.Protocol, int64(group.Coordinator))
	}
	g.Print(std.Out)
	return nil
}
