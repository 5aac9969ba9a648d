package commands

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/internal/human"
	"balsa/protocol/client/operator"
)

type topicListCmd struct {
	connect.Connection
	cli.Format
	Internal bool `help:"Also list internal topics."`
	Sizes    bool `help:"Also count messages and bytes, including those in the archive."`
}

type listedTopic struct {
	Name            string `json:"name"`
	ID              string `json:"id"`
	Partitions      int    `json:"partitions"`
	Replicas        int    `json:"replicas"`
	UnderReplicated int    `json:"under_replicated"`
	Leaderless      int    `json:"leaderless"`
	Internal        bool   `json:"internal,omitzero"`

	Marks          operator.Marks `json:"marks"`
	*operator.Size                // with --sizes
}

// Run lists the topics, sorted by name.
func (c *topicListCmd) Run(ctx context.Context, std *cli.Streams) error {
	cluster, ctx, done, err := c.Operate(ctx)
	if err != nil {
		return err
	}
	defer done()
	all, err := cluster.Topics(ctx)
	if err != nil {
		return err
	}
	topics := c.list(ctx, cluster, slices.DeleteFunc(all, func(t operator.Topic) bool {
		return t.Internal && !c.Internal
	}))
	if c.JSON() {
		return cli.PrintJSON(std.Out, topics)
	}
	if len(topics) == 0 {
		fmt.Fprintln(std.Err, "no topics; create one with `balsa topic create NAME`")
		return nil
	}
	c.print(std.Out, topics)
	return nil
}

// Help is shown below the flags.
func (c *topicListCmd) Help() string {
	return `MARKS names queues, dead-letter topics, mirrors, and tiered and compacted topics. With "?" further marks may
apply, for example because you may not describe the configs. "<=" is an upper bound, and ">=" a lower one.`
}

func (c *topicListCmd) list(ctx context.Context, cluster *operator.Cluster, all []operator.Topic) []listedTopic {
	topics := make([]listedTopic, len(all))
	for i, t := range all {
		r := t.Replication()
		topics[i] = listedTopic{
			Name: t.Name, ID: cli.TopicID(t.ID), Partitions: len(t.Partitions), Replicas: r.Replicas,
			UnderReplicated: r.UnderReplicated, Leaderless: r.Leaderless, Internal: t.Internal,
		}
	}
	if c.Sizes {
		extents, _ := cluster.Extents(ctx, operator.Committed, all...) // after an error the counts are unknown
		for i, summary := range cluster.Summaries(ctx, extents, all...) {
			topics[i].Marks, topics[i].Size = summary.Marks, &summary.Size
		}
		return topics
	}
	marks := cluster.Marks(ctx, all...)
	for i := range topics {
		topics[i].Marks = marks[topics[i].Name]
	}
	return topics
}

// print writes the marks last, because they have spaces.
func (c *topicListCmd) print(w io.Writer, topics []listedTopic) {
	columns := []any{"name", "partitions", "replicas", "under-replicated", "leaderless"}
	if c.Sizes {
		columns = append(columns, "messages", "size", "on-disk")
	}
	g := cli.NewGrid(append(columns, "marks")...)
	for _, t := range topics {
		row := []any{t.Name, t.Partitions, t.Replicas, t.UnderReplicated, t.Leaderless}
		if c.Sizes {
			row = append(row, sizeCells(t.Size)...)
		}
		marks := t.Marks.Words()
		if !t.Marks.Complete {
			marks = append(marks, "?")
		}
		g.Add(append(row, cmp.Or(strings.Join(marks, ", "), "-"))...)
	}
	g.Print(w)
}

// sizeCells returns the cells of --sizes. Each is one word, for awk.
func sizeCells(s *operator.Size) []any {
	bytes := func(n int64) cli.Number {
		if n < 0 {
			return cli.Count(n)
		}
		return cli.Number(strings.ReplaceAll(human.Bytes(n), " ", ""))
	}
	messages, size := cli.Count(s.Messages), bytes(s.Bytes)
	if s.UpperBound {
		messages = "<=" + messages
	}
	if s.Bytes < 0 && s.LocalBytes >= 0 {
		size = ">=" + bytes(s.LocalBytes)
	}
	return []any{messages, size, bytes(s.LocalBytes)}
}
