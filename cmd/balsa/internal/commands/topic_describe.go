package commands

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/human"
	"balsa/protocol/client/operator"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/queueing"
)

type topicDescribeCmd struct {
	connect.Connection
	cli.Format
	Names   []string `arg:"" name:"name" help:"Topics to describe."`
	Configs bool     `help:"Show all configs, also those that have their default."`
	Traffic bool     `help:"Show how many messages a second came in the last hour."`
}

type describedTopic struct {
	Name       string               `json:"name"`
	ID         string               `json:"id"`
	Partitions []describedPartition `json:"partitions"`
	Configs    []describedConfig    `json:"configs"`
	// ConfigsHidden says that the client may not describe the configs.
	ConfigsHidden bool `json:"configs_hidden,omitzero"`

	Traffic *operator.History `json:"traffic,omitzero"`

	operator.Summary
}

type describedPartition struct {
	Partition   int32   `json:"partition"`
	Leader      int32   `json:"leader"` // -1: none
	LeaderEpoch int32   `json:"leader_epoch"`
	Replicas    []int32 `json:"replicas"`
	ISR         []int32 `json:"isr"`
	StartOffset int64   `json:"start_offset"` // -1: unknown
	EndOffset   int64   `json:"end_offset"`   // -1: unknown
	// LocalStartOffset is the first offset on the leader's disk; -1: unknown. Only tiered topics have it.
	LocalStartOffset *int64 `json:"local_start_offset,omitzero"`
}

type describedConfig struct {
	Name   string  `json:"name"`
	Value  *string `json:"value"`
	Source string  `json:"source"`

	Meaning  string `json:"meaning,omitempty"`   // the value in words
	NoEffect string `json:"no_effect,omitempty"` // the reason
}

// Run shows topics in the order they were named.
func (c *topicDescribeCmd) Run(ctx context.Context, std *cli.Streams) error {
	client, ctx, done, err := c.Kafka(ctx)
	if err != nil {
		return err
	}
	defer done()
	topics, err := c.describe(ctx, client)
	if err != nil {
		return err
	}
	if c.JSON() {
		return cli.PrintJSON(std.Out, topics)
	}
	for i, topic := range topics {
		if i > 0 {
			fmt.Fprintln(std.Out)
		}
		topic.print(std.Out)
	}
	return nil
}

func (c *topicDescribeCmd) describe(ctx context.Context, client *kgo.Client) ([]describedTopic, error) {
	cluster := c.Operator(client)
	found, err := cli.Topics(ctx, cluster, c.Names...)
	if err != nil {
		return nil, err
	}
	extents, _ := cluster.Extents(ctx, operator.Uncommitted, found...) // the table has a dash for an unknown offset
	committed, _ := cluster.Extents(ctx, operator.Committed, found...)
	summaries := cluster.Summaries(ctx, committed, found...)
	var topics []describedTopic
	for _, name := range c.Names {
		i := slices.IndexFunc(found, func(t operator.Topic) bool { return t.Name == name })
		detail := found[i]
		topic := describedTopic{Name: name, ID: cli.TopicID(detail.ID), Summary: summaries[i]}
		if c.Traffic {
			topic.Traffic = &cluster.TopicHistory(ctx, name)[0]
		}
		for _, p := range detail.Partitions {
			extent, known := extents[operator.Partition{Topic: name, Number: p.Partition}]
			if !known {
				extent = operator.Extent{Start: queueing.UnknownLag, End: queueing.UnknownLag}
			}
			topic.Partitions = append(topic.Partitions, describedPartition{
				Partition: p.Partition, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, Replicas: p.Replicas, ISR: p.ISR,
				StartOffset: extent.Start, EndOffset: extent.End,
			})
		}
		configs, err := cluster.Configs(ctx, name)
		if topic.ConfigsHidden = kafkaerr.IsDenied(err); err != nil && !topic.ConfigsHidden {
			return nil, err
		}
		if topic.Configs = c.shown(configs); topic.Marks.Tiered {
			topic.addLocalStarts(cluster.LocalStarts(ctx, detail))
		}
		topics = append(topics, topic)
	}
	return topics, nil
}

// shown returns the configs that the flags ask for.
func (c *topicDescribeCmd) shown(configs []operator.Config) []describedConfig {
	shown := []describedConfig{}
	for _, config := range configs {
		entry := describedConfig{
			Name: config.Name, Source: config.Source.String(),
			Meaning: operator.ConfigWords(config.Name, config.Value), NoEffect: config.NoEffect,
		}
		if !config.Null {
			entry.Value = &config.Value
		}
		if c.Configs || config.Own {
			shown = append(shown, entry)
		}
	}
	return shown
}

// summary returns the marks and the size, for the first line.
func (t *describedTopic) summary() string {
	messages := human.Plural(t.Messages, "message")
	if t.Messages < 0 {
		messages = "messages unknown"
	} else if t.UpperBound {
		messages = "up to " + messages
	}
	parts := append(t.Marks.Words(), messages+", "+t.Storage())
	if t.ConfigsHidden {
		parts = append(parts, "(you may not describe its configs)")
	} else if !t.Marks.Complete {
		parts = append(parts, "(marks may be missing)")
	}
	return strings.Join(parts, "  ")
}

func (t *describedTopic) addLocalStarts(starts map[operator.Partition]int64) {
	for i := range t.Partitions {
		start, known := starts[operator.Partition{Topic: t.Name, Number: t.Partitions[i].Partition}]
		if !known {
			start = queueing.UnknownLag
		}
		t.Partitions[i].LocalStartOffset = &start
	}
}

func (t *describedTopic) print(w io.Writer) {
	fmt.Fprintf(w, "topic %s  id %s  %s\n", t.Name, t.ID, t.summary())
	if t.Traffic != nil {
		fmt.Fprintln(w, t.Traffic.TrafficLine(time.Local))
	}
	columns := []any{"partition", "leader", "epoch", "replicas", "isr", "start", "end"}
	if len(t.Partitions) > 0 && t.Partitions[0].LocalStartOffset != nil {
		columns = append(columns, "local from")
	}
	g := cli.NewGrid(columns...)
	for _, p := range t.Partitions {
		leader := cli.Count(int64(p.Leader))
		if p.Leader < 0 {
			leader = "none"
		}
		row := []any{
			int64(p.Partition), leader, cli.Count(int64(p.LeaderEpoch)), cli.NodeList(p.Replicas), cli.NodeList(p.ISR),
			cli.Count(p.StartOffset), cli.Count(p.EndOffset),
		}
		if p.LocalStartOffset != nil {
			row = append(row, cli.Count(*p.LocalStartOffset))
		}
		g.Add(row...)
	}
	g.Print(w)
	if len(t.Configs) == 0 {
		return
	}
	fmt.Fprintln(w)
	configs := cli.NewGrid("config", "value", "source", "meaning")
	for _, entry := range t.Configs {
		value := "(hidden)"
		if entry.Value != nil {
			value = *entry.Value
		}
		meaning := entry.Meaning
		if entry.NoEffect != "" {
			meaning = strings.TrimSpace(meaning + " (no effect: " + entry.NoEffect + ")")
		}
		configs.Add(entry.Name, value, entry.Source, meaning)
	}
	configs.Print(w)
}
