package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/exit"
	"balsa/cmd/balsa/internal/inspect"
	"balsa/cmd/balsa/internal/show"
	"balsa/cmd/balsa/internal/stdio"
	"balsa/cmd/balsa/internal/suggest"
)

type topicAlterCmd struct {
	connect.Connection
	Name         string   `arg:"" help:"Topic to change."`
	Partitions   *int32   `short:"p" help:"New total number of partitions; it can only grow."`
	Config       []string `short:"c" sep:"none" placeholder:"NAME=VALUE" help:"Set a config, may be repeated."`
	DeleteConfig []string `placeholder:"NAME" help:"Return a config to its default, may be repeated."`
}

// Run applies configs first: they can be undone, partitions cannot.
func (c *topicAlterCmd) Run(ctx context.Context, std *stdio.Streams) error {
	set, err := inspect.ParseConfigs(c.Config)
	if err != nil {
		return err
	}
	changesConfigs := len(set) > 0 || len(c.DeleteConfig) > 0
	if changesConfigs && c.Partitions != nil && *c.Partitions == 0 { // scripts pass 0 for "as before"
		c.Partitions = nil
	}
	if !changesConfigs && c.Partitions == nil {
		return exit.Usagef("see `balsa topic alter --help`", "nothing to change: give --partitions, --config or --delete-config")
	}
	admin, ctx, done, err := c.Admin(ctx)
	if err != nil {
		return err
	}
	defer done()
	details, err := inspect.KnownTopics(ctx, admin, c.Name)
	if err != nil {
		return err
	}
	if have := len(details[c.Name].Partitions); c.Partitions != nil && int(*c.Partitions) <= have {
		return exit.Usagef("partitions can be added, not removed: --partitions is the new total, and must be more than that", "topic %s already has %s", c.Name, show.Plural(int64(have), "partition"))
	}
	if err := c.checkDeleted(ctx, admin); err != nil {
		return err
	}
	if err := c.alterConfigs(ctx, admin, set, std); err != nil {
		return err
	}
	if c.Partitions == nil {
		return nil
	}
	responses, err := admin.UpdatePartitions(ctx, int(*c.Partitions), c.Name)
	if err != nil {
		return err
	}
	for _, response := range responses.Sorted() {
		if err := inspect.WithMessage(response.Err, response.ErrMessage); err != nil {
			return fmt.Errorf("add partitions to %s: %w", c.Name, err)
		}
	}
	fmt.Fprintf(std.Out, "topic %s: %d partitions\n", c.Name, *c.Partitions)
	return nil
}

// checkDeleted fails if --delete-config names an unknown config. Brokers accept such a name and do
// nothing.
func (c *topicAlterCmd) checkDeleted(ctx context.Context, admin *kadm.Client) error {
	if len(c.DeleteConfig) == 0 {
		return nil
	}
	configs, err := inspect.TopicConfigs(ctx, admin, c.Name)
	if err != nil {
		return err
	}
	known := slices.Sorted(maps.Keys(configs.All))
	for _, name := range c.DeleteConfig {
		if slices.Contains(known, name) {
			continue
		}
		hint := "see `balsa topic describe " + c.Name + " --configs`"
		if near := suggest.Nearest(name, known); near != "" {
			hint = "did you mean " + near + "?"
		}
		return exit.Usagef(hint, "topics have no config %s", name)
	}
	return nil
}

func (c *topicAlterCmd) alterConfigs(ctx context.Context, admin *kadm.Client, set map[string]*string, std *stdio.Streams) error {
	changes := maps.Clone(set)
	var said []string
	for name, value := range set {
		said = append(said, name+"="+*value)
	}
	for _, name := range c.DeleteConfig {
		if changes[name] != nil {
			return exit.Failf("", "config %s is both set and deleted", name)
		}
		changes[name] = nil
		said = append(said, name+" back to default")
	}
	if len(changes) == 0 {
		return nil
	}
	if err := inspect.AlterConfigs(ctx, admin, c.Name, changes); err != nil {
		return err
	}
	slices.Sort(said)
	fmt.Fprintf(std.Out, "topic %s: %s\n", c.Name, strings.Join(said, ", "))
	inspect.TellRetention(std, set)
	return nil
}
