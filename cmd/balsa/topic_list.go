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
	admin, ctx, done, err := c.Admin(ctx)
	if err != nil {
		return err
	}
	defer done()
	list := admin.ListTopics
	if c.Internal {
		list = admin.ListTopicsWithInternal
	}
	details, err := list(ctx)
	if err != nil {
		return err
	}
	topics := []listedTopic{}
	for _, detail := range details.Sorted() {
		topic := listedTopic{Name: detail.Topic, ID: inspect.TopicID(detail.ID), Partitions: len(detail.Partitions), Internal: detail.IsInternal}
		for _, partition := range detail.Partitions {
			topic.Replicas = max(topic.Replicas, len(partition.Replicas))
			if partition.Leader < 0 {
				topic.Leaderless++
			}
			if len(partition.ISR) < len(partition.Replicas) {
				topic.UnderReplicated++
			}
		}
		topics = append(topics, topic)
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
