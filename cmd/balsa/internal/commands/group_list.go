package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/protocol/kafkaerr"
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
	AMQPQueue   string `json:"amqp_queue,omitempty"` // see QueueNames.Other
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
	names := c.Operator(client).QueueNames(ctx, listed.Groups()...)
	for _, g := range listed.Sorted() {
		groups = append(groups, listedGroup{g.Group, g.State, g.ProtocolType, g.Coordinator, names.Other(g.Group)})
	}
	if c.JSON() {
		return cli.PrintJSON(std.Out, groups)
	}
	if len(groups) == 0 {
		fmt.Fprintln(std.Err, "no groups; `balsa consume TOPIC --group NAME` makes one")
		return nil
	}
	printGroups(std.Out, groups)
	return nil
}

// printGroups writes the names of AMQP last, because they have spaces.
func printGroups(w io.Writer, groups []listedGroup) {
	columns := []any{"group", "state", "protocol type", "coordinator"}
	if slices.ContainsFunc(groups, func(g listedGroup) bool { return g.AMQPQueue != "" }) {
		columns = append(columns, "amqp queue")
	}
	table := cli.NewGrid(columns...)
	for _, g := range groups {
		row := []any{g.Group, g.State, g.Protocol, int64(g.Coordinator), cmp.Or(g.AMQPQueue, "-")}
		table.Add(row[:len(columns)]...)
	}
	table.Print(w)
}
