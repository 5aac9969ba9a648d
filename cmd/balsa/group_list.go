package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/rules/kafkaerr"
)

type groupListCmd struct {
	connect.Connection
	cli.Format
}

type listedGroup struct {
	Group       string `json:"group"`
	State       string `json:"state"`
	Protocol    string `json:"protocol_type"`
	Coordinator int32  `json:"coordinator"`
}

// Run lists the groups, sorted by name.
func (c *groupListCmd) Run(ctx context.Context, std *cli.Streams) error {
	client, ctx, done, err := c.Kafka(ctx)
	if err != nil {
		return err
	}
	defer done()
	var listed kadm.ListedGroups
	err = kafkaerr.RetryCoordinator(ctx, client, c.Timeout, nil, func() error {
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
		return cli.PrintJSON(std.Out, groups)
	}
	if len(groups) == 0 {
		fmt.Fprintln(std.Err, "no groups; `balsa consume TOPIC --group NAME` makes one")
		return nil
	}
	g := cli.NewGrid("group", "state", "protocol type", "coordinator")
	for _, group := range groups {
		g.Add(group.Group, group.State, group.Protocol, int64(group.Coordinator))
	}
	g.Print(std.Out)
	return nil
}
