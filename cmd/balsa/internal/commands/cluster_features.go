package commands

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
)

type clusterFeaturesCmd struct {
	connect.Connection
	cli.Format
	Raise string `placeholder:"NAME=LEVEL" help:"Raise a feature to this level, such as streams.version=1."`
}

// Help is shown below the flags.
func (c *clusterFeaturesCmd) Help() string {
	return `A feature level turns on the new features of a release. The level rises by itself once all nodes run that
release. After that, no node can go back to an earlier release: see docs/upgrade.md.
--raise is for a feature of Kafka that an operator has turned off.`
}

// Run lists the features, or raises one.
func (c *clusterFeaturesCmd) Run(ctx context.Context, std *cli.Streams) error {
	name, number, _ := strings.Cut(c.Raise, "=")
	level, err := strconv.ParseInt(number, 10, 16)
	if c.Raise != "" && err != nil {
		return cli.Usagef("for example --raise streams.version=1", "--raise %q is not NAME=LEVEL", c.Raise)
	}
	client, ctx, done, err := c.Kafka(ctx)
	if err != nil {
		return err
	}
	defer done()
	if c.Raise != "" {
		if err := c.Operator(client).RaiseFeature(ctx, name, int16(level)); err != nil {
			return err
		}
		if c.JSON() {
			return cli.PrintJSON(std.Out, map[string]any{"name": name, "level": level})
		}
		_, err := fmt.Fprintf(std.Out, "%s is at level %d\n", name, level)
		return err
	}
	features, silent, err := c.Operator(client).Features(ctx)
	if err != nil {
		return err
	}
	if len(silent) > 0 {
		cli.Warnf(std, "no answer from node %s, so the supported levels are unknown", cli.NodeList(silent))
	}
	if c.JSON() {
		return cli.PrintJSON(std.Out, features)
	}
	table := cli.NewGrid("feature", "level", "all nodes support")
	for _, f := range features {
		var supported any = "?"
		if f.Supported != nil {
			supported = int64(*f.Supported)
		}
		table.Add(f.Name, int64(f.Level), supported)
	}
	table.Print(std.Out)
	return nil
}
