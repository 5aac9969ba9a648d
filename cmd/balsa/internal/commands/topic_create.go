package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/human"
	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
)

type topicCreateCmd struct {
	connect.Connection
	cli.Format
	Names       []string `arg:"" name:"name" help:"Topics to create."`
	Partitions  int32    `short:"p" default:"-1" help:"Number of partitions (default: the broker's num.partitions)."`
	Replicas    int16    `short:"r" aliases:"replication-factor" default:"-1" help:"Replicas of each partition (default: the broker's choice)."`
	Config      []string `short:"c" sep:"none" placeholder:"NAME=VALUE" help:"Topic config, may be repeated."`
	IfNotExists bool     `help:"Succeed if the topic is already there. Flags that differ from it get a warning."`
	tiering
}

// Help is shown below the flags.
func (c *topicCreateCmd) Help() string {
	return `Example:
  balsa topic create orders --partitions 12 --replicas 3 --config retention.ms=7d`
}

type createdTopic struct {
	Name       string `json:"name"`
	Partitions int32  `json:"partitions"`
	Replicas   int16  `json:"replicas"`
	Existed    bool   `json:"existed,omitzero"`
	Error      string `json:"error,omitempty"`
}

// check returns the configs of the topics.
func (c *topicCreateCmd) check() (map[string]*string, error) {
	if c.Partitions == 0 || c.Partitions < -1 || c.Replicas == 0 || c.Replicas < -1 {
		return nil, cli.Usagef("", "--partitions and --replicas must be at least 1")
	}
	return c.configs(c.Config)
}

// Run creates the topics and reports each; it fails if one failed.
func (c *topicCreateCmd) Run(ctx context.Context, std *cli.Streams) error {
	configs, err := c.check()
	if err != nil {
		return err
	}
	cluster, ctx, done, err := c.Operate(ctx)
	if err != nil {
		return err
	}
	defer done()
	created, err := cluster.CreateTopics(ctx, operator.TopicSpec{Partitions: c.Partitions, Replicas: c.Replicas, Configs: configs}, c.Names...)
	if err != nil {
		return err
	}
	var results []createdTopic
	var failed error
	for _, topic := range created {
		result := createdTopic{Name: topic.Name, Partitions: topic.Partitions, Replicas: topic.Replicas}
		switch err := topic.Err; {
		case c.IfNotExists && errors.Is(err, kerr.TopicAlreadyExists):
			result.Existed = true
			c.warnOfDifferences(ctx, std, cluster, topic.Name, configs)
		case err != nil:
			result.Error = cli.OneLine(err)
			failed = errors.Join(failed, c.explain(fmt.Errorf("create topic %s: %w", topic.Name, err)))
		}
		results = append(results, result)
	}
	if slices.ContainsFunc(results, func(t createdTopic) bool { return !t.Existed && t.Error == "" }) {
		defer c.tell(std)
		defer cli.WarnOfTwoReplicas(std, int(slices.MaxFunc(results, byReplicas).Replicas))
		defer cli.TellRetention(std, configs)
	}
	if c.JSON() {
		return errors.Join(cli.PrintJSON(std.Out, results), failed)
	}
	for _, result := range results {
		switch {
		case result.Existed:
			fmt.Fprintf(std.Out, "topic %s already exists\n", result.Name)
		case result.Error == "" && result.Partitions > 0:
			fmt.Fprintf(std.Out, "created topic %s: %s, %s each\n", result.Name,
				human.Plural(int64(result.Partitions), "partition"), human.Plural(int64(result.Replicas), "replica"))
		case result.Error == "":
			fmt.Fprintf(std.Out, "created topic %s\n", result.Name)
		}
	}
	return failed
}

func byReplicas(a, b createdTopic) int { return int(a.Replicas - b.Replicas) }

// warnOfDifferences warns of each flag whose value an existing topic does not have.
func (c *topicCreateCmd) warnOfDifferences(
	ctx context.Context, std *cli.Streams, cluster *operator.Cluster, name string, configs map[string]*string,
) {
	warn := func(flag string, d queue.Difference) {
		if d.Have = cmp.Or(d.Have, "unknown"); !strings.EqualFold(d.Have, d.Want) {
			cli.WarnUnchanged(std, flag, "topic", name, d)
		}
	}
	var partitions, replicas string
	if topic, err := cli.Topic(ctx, cluster, name); err == nil {
		partitions, replicas = strconv.Itoa(len(topic.Partitions)), strconv.Itoa(topic.Replication().Replicas)
	}
	if c.Partitions > 0 {
		warn("--partitions", queue.Difference{Setting: "partitions", Have: partitions, Want: fmt.Sprint(c.Partitions)})
	}
	if c.Replicas > 0 {
		warn("--replicas", queue.Difference{Setting: "replicas", Have: replicas, Want: fmt.Sprint(c.Replicas)})
	}
	if len(configs) == 0 {
		return
	}
	have, _ := cli.TopicConfigs(ctx, cluster, name) // after an error the values are unknown
	for _, config := range slices.Sorted(maps.Keys(configs)) {
		flag, want := "--config", *configs[config]
		if c.ArchiveAfter != nil && (config == "remote.storage.enable" || config == "local.retention.ms") {
			flag = "--archive-after"
		}
		if value, known := have.All[config]; !known || value != want {
			warn(flag, queue.Difference{Setting: config, Have: value, Want: want, Configs: []string{config + "=" + want}})
		}
	}
}
