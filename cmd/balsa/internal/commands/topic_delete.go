package commands

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/connect"
	"balsa/protocol/client/operator"
)

type topicDeleteCmd struct {
	connect.Connection
	cli.Confirmation
	Names    []string `arg:"" name:"name" help:"Topics to delete."`
	IfExists bool     `help:"Succeed if the topic is not there."`
}

// Run deletes all topics or none: every name is checked before the first is deleted, so that a typo
// in the last name does not leave half of the work done.
func (c *topicDeleteCmd) Run(ctx context.Context, std *cli.Streams) error {
	cluster, limited, done, err := c.Operate(ctx)
	if err != nil {
		return err
	}
	defer done()
	topics, err := c.existing(limited, std, cluster)
	if len(topics) == 0 {
		return err
	}
	if err := c.ConfirmLoss(ctx, std, cluster.TopicLoss(limited, topics...)); err != nil {
		return err
	}
	var names []string
	for _, topic := range topics {
		names = append(names, topic.Name)
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout+time.Second) // the answer may have taken long
	defer cancel()
	refused, err := cluster.DeleteTopics(ctx, names...)
	if err != nil {
		return err
	}
	var failed error
	for _, name := range names {
		if refused[name] != nil {
			failed = errors.Join(failed, refused[name])
			continue
		}
		fmt.Fprintf(std.Out, "deleted topic %s\n", name)
	}
	return failed
}

// existing returns the topics to delete. With --if-exists it leaves out the missing ones.
func (c *topicDeleteCmd) existing(
	ctx context.Context, std *cli.Streams, cluster *operator.Cluster,
) (topics []operator.Topic, err error) {
	var visible []operator.Topic
	if c.IfExists {
		if visible, err = cluster.Topics(ctx); err != nil {
			return nil, err
		}
	}
	for _, name := range c.Names {
		if c.IfExists && !slices.ContainsFunc(visible, func(t operator.Topic) bool { return t.Name == name }) {
			fmt.Fprintf(std.Out, "topic %s does not exist\n", name)
			continue
		}
		topic, err := cli.Topic(ctx, cluster, name)
		if err != nil {
			return nil, cli.WithDeletionHint(err)
		}
		topics = append(topics, topic)
	}
	return topics, nil
}
