package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/inspect"
	"balsa/cmd/balsa/internal/show"
	"balsa/cmd/balsa/internal/stdio"
	"balsa/internal/backlog"
	"balsa/internal/explained"
	"balsa/internal/operator"
)

type topicDescribeCmd struct {
	connect.Connection
	show.Format
	Names   []string `arg:"" name:"name" help:"Topics to describe."`
	Configs bool     `help:"Show all configs, also those that have their default."`
}

type describedTopic struct {
	Name       string               `json:"name"`
	ID         string               `json:"id"`
	Partitions []describedPartition `json:"partitions"`
	Configs    []describedConfig    `json:"configs"`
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
	LocalStartOffset *int64 `json:"local_start_offset,omitempty"`
}

type describedConfig struct {
	Name   string  `json:"name"`
	Value  *string `json:"value"`
	Source string  `json:"source"`
}

// Run shows topics in the order they were named.
func (c *topicDescribeCmd) Run(ctx context.Context, std *stdio.Streams) error {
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
		return show.JSON(std.Out, topics)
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
	found, err := inspect.Topics(ctx, cluster, c.Names...)
	if err != nil {
		return nil, err
	}
	extents, _ := cluster.Extents(ctx, operator.Uncommitted, found...) // the table has a dash for an unknown offset
	configs, err := kadm.NewClient(client).DescribeTopicConfigs(ctx, c.Names...)
	if err != nil {
		return nil, fmt.Errorf("describe configs: %w", err)
	}
	var topics []describedTopic
	for _, name := range c.Names {
		detail := found[slices.IndexFunc(found, func(t operator.Topic) bool { return t.Name == name })]
		topic := describedTopic{Name: name, ID: inspect.TopicID(detail.ID), Configs: []describedConfig{}}
		for _, p := range detail.Partitions {
			extent, known := extents[operator.Partition{Topic: name, Number: p.Partition}]
			if !known {
				extent = operator.Extent{Start: backlog.Unknown, End: backlog.Unknown}
			}
			topic.Partitions = append(topic.Partitions, describedPartition{
				Partition: p.Partition, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, Replicas: p.Replicas, ISR: p.ISR,
				StartOffset: extent.Start, EndOffset: extent.End,
			})
		}
		config, err := configs.On(name, nil)
		if err != nil {
			return nil, fmt.Errorf("describe configs of %s: %w", name, explained.By(err, config.ErrMessage))
		}
		for _, entry := range config.Configs {
			if entry.Key == "remote.storage.enable" && strings.EqualFold(entry.MaybeValue(), "true") {
				topic.addLocalStarts(cluster.LocalStarts(ctx, detail))
			}
			if c.Configs || entry.Source == kmsg.ConfigSourceDynamicTopicConfig {
				topic.Configs = append(topic.Configs, describedConfig{entry.Key, entry.Value, entry.Source.String()})
			}
		}
		topics = append(topics, topic)
	}
	return topics, nil
}

func (t *describedTopic) addLocalStarts(starts map[operator.Partition]int64) {
	for i := range t.Partitions {
		start, known := starts[operator.Partition{Topic: t.Name, Number: t.Partitions[i].Partition}]
		if !known {
			start = backlog.Unknown
		}
		t.Partitions[i].LocalStartOffset = &start
	}
}

func (t *describedTopic) print(w io.Writer) {
	fmt.Fprintf(w, "topic %s  id %s\n", t.Name, t.ID)
	columns := []any{"partition", "leader", "epoch", "replicas", "isr", "start", "end"}
	if len(t.Partitions) > 0 && t.Partitions[0].LocalStartOffset != nil {
		columns = append(columns, "local from")
	}
	g := show.NewGrid(columns...)
	for _, p := range t.Partitions {
		leader := show.Count(int64(p.Leader))
		if p.Leader < 0 {
			leader = "none"
		}
		row := []any{
			int64(p.Partition), leader, show.Count(int64(p.LeaderEpoch)), show.NodeList(p.Replicas), show.NodeList(p.ISR),
			show.Count(p.StartOffset), show.Count(p.EndOffset),
		}
		if p.LocalStartOffset != nil {
			row = append(row, show.Count(*p.LocalStartOffset))
		}
		g.Add(row...)
	}
	g.Print(w)
	if len(t.Configs) == 0 {
		return
	}
	fmt.Fprintln(w)
	configs := show.NewGrid("config", "value", "source")
	for _, entry := range t.Configs {
		value := "(hidden)"
		if entry.Value != nil {
			value = *entry.Value
		}
		configs.Add(entry.Name, value, entry.Source)
	}
	configs.Print(w)
}
