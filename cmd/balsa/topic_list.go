package main

import (
	"context"
	"fmt"

	"balsa/cmd/balsa/internal/connect"
	"balsa/cmd/balsa/internal/inspect"
	"balsa/cmd/balsa/internal/show"
	"balsa/cmd/balsa/internal/stdio"
)

type topicListCmd struct {
	connect.Connection
	show.Format
	Internal bool `help:"Also list internal topics."`
}

type listedTopic struct {
	Name            string `json:"name"`
	ID              string `json:"id"`
	Partitions      int    `json:"partitions"`
	Replicas        int    `json:"replicas"`
	UnderReplicated int    `json:"under_replicated"`
	Leaderless      int    `json:"leaderless"`
	Internal        bool   `json:"internal,omitempty"`
}

// Run lists the topics, sorted by name.
func (c *topicListCmd) Run(ctx context.Context, std *stdio.Streams) error {
	cluster, ctx, done, err := c.Operate(ctx)
	if err != nil {
		return err
	}
	defer done()
	all, err := cluster.Topics(ctx)
	if err != nil {
		return err
	}
	topics := []listedTopic{}
	for _, t := range all {
		if r := t.Replication(); c.Internal || !t.Internal {
			topics = append(topics, listedTopic{t.Name, inspect.TopicID(t.ID), len(t.Partitions), r.Replicas, r.UnderReplicated, r.Leaderless, t.Internal})
		}
	}
	if c.JSON() {
		return show.JSON(std.Out, topics)
	}
	if len(topics) == 0 {
		fmt.Fprintln(std.Err, "no topics; create one with `balsa topic create NAME`")
		return nil
	}
	g := show.NewGrid("name", "partitions", "replicas", "under-replicated", "leaderless")
	for _, topic := range topics {
		g.Add(topic.Name, topic.Partitions, topic.Replicas, topic.UnderReplicated, topic.Leaderless)
	}
	g.Print(std.Out)
	return nil
}
