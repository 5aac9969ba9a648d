package commands

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
	"balsa/protocol/rules/keylimit"
)

type topicAlterCmd struct {
	connect.Connection
	Name         string   `arg:"" help:"Topic to change."`
	Partitions   *int32   `short:"p" help:"New total number of partitions; it can only grow."`
	Config       []string `short:"c" sep:"none" placeholder:"NAME=VALUE" help:"Set a config, may be repeated."`
	DeleteConfig []string `placeholder:"NAME" help:"Return a config to its default, may be repeated."`
	tiering
}

// Run applies configs first: they can be undone, partitions cannot.
func (c *topicAlterCmd) Run(ctx context.Context, std *cli.Streams) error {
	set, err := c.configs(c.Config)
	if err != nil {
		return err
	}
	changesConfigs := len(set) > 0 || len(c.DeleteConfig) > 0
	if changesConfigs && c.Partitions != nil && *c.Partitions == 0 { // scripts pass 0 for "as before"
		c.Partitions = nil
	}
	if !changesConfigs && c.Partitions == nil {
		return cli.Usagef("see `balsa topic alter --help`",
			"nothing to change: give --partitions, --config or --delete-config")
	}
	cluster, ctx, done, err := c.Operate(ctx)
	if err != nil {
		return err
	}
	defer done()
	topic, err := cli.Topic(ctx, cluster, c.Name)
	if err != nil {
		return err
	}
	if c.Partitions != nil {
		if err := topic.CanGrow(*c.Partitions); err != nil {
			return cli.Usagef(
				"partitions can be added, not removed: --partitions is the new total, and must be more than that",
				"%w", err)
		}
	}
	if changesConfigs && c.Partitions != nil {
		if err := cluster.CheckGrow(ctx, c.Name, *c.Partitions); err != nil {
			return err
		}
	}
	if err := c.checkDeleted(ctx, cluster); err != nil {
		return err
	}
	if err := c.alterConfigs(ctx, cluster, set, std); err != nil {
		return err
	}
	if c.Partitions == nil {
		return nil
	}
	if err := cluster.Grow(ctx, c.Name, *c.Partitions); err != nil {
		return err
	}
	fmt.Fprintf(std.Out, "topic %s: %d partitions\n", c.Name, *c.Partitions)
	if configs, err := cli.TopicConfigs(ctx, cluster, c.Name); err == nil &&
		queue.IsQueue(configs.All[queue.ConfigCleanupPolicy]) {
		fmt.Fprintf(std.Err, "if this queue has limits, order or deduplication: %s\n", keylimit.GrowthRisk)
	}
	return nil
}

// checkDeleted fails if --delete-config names an unknown config. Brokers accept such a name and do
// nothing.
func (c *topicAlterCmd) checkDeleted(ctx context.Context, cluster *operator.Cluster) error {
	if len(c.DeleteConfig) == 0 {
		return nil
	}
	configs, err := cli.TopicConfigs(ctx, cluster, c.Name)
	if err != nil {
		return err
	}
	known := slices.Sorted(maps.Keys(configs.All))
	for _, name := range c.DeleteConfig {
		if slices.Contains(known, name) {
			continue
		}
		hint := "see `balsa topic describe " + c.Name + " --configs`"
		if near := cli.Suggest(name, known); near != "" {
			hint = "did you mean " + near + "?"
		}
		return cli.Usagef(hint, "topics have no config %s", name)
	}
	return nil
}

func (c *topicAlterCmd) alterConfigs(
	ctx context.Context, cluster *operator.Cluster, set map[string]*string, std *cli.Streams,
) error {
	changes := maps.Clone(set)
	var said []string
	for name, value := range set {
		said = append(said, name+"="+*value)
	}
	for _, name := range c.DeleteConfig {
		if changes[name] != nil {
			return cli.Failf("", "config %s is both set and deleted", name)
		}
		changes[name] = nil
		said = append(said, name+" back to default")
	}
	if len(changes) == 0 {
		return nil
	}
	if err := cluster.AlterConfigs(ctx, c.Name, changes); err != nil {
		return c.explain(err)
	}
	slices.Sort(said)
	fmt.Fprintf(std.Out, "topic %s: %s\n", c.Name, strings.Join(said, ", "))
	cli.TellRetention(std, set)
	c.tell(std)
	return nil
}
