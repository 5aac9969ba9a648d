package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/exit"
	"balsa/cmd/balsa/internal/stdio"
	"balsa/internal/archive/backup"
	"balsa/internal/human"
	"balsa/internal/operator"
	"balsa/internal/timers"
	"balsa/server/cluster"
)

// wanted is a topic to bring back.
type wanted struct {
	name  string // of the new topic
	old   *cluster.Topic
	point int64
}

// restoreTopics checks all topics, has the cluster restore them, and waits for that.
func (c *RestoreCmd) restoreTopics(ctx context.Context, std *stdio.Streams, q *backup.Request) error {
	client, limited, done, err := c.Kafka(ctx)
	if err != nil {
		return err
	}
	defer done()
	running, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(limited, client)
	if err != nil {
		return err
	}
	reader, err := backup.Open(ctx, q.Source)
	if err != nil {
		return err
	}
	var topics []wanted
	for _, name := range q.Topics {
		w := wanted{name: cmp.Or(c.Rename, name)}
		if w.old, w.point, err = reader.LastOf(ctx, name, q.At); err != nil {
			return err
		}
		if err := c.checkTopic(ctx, std, reader, w, running.ClusterID); err != nil {
			return err
		}
		topics = append(topics, w)
	}
	operated := c.Operator(client)
	for _, w := range topics {
		if err := c.order(ctx, operated, w, len(running.Brokers)); err != nil {
			return err
		}
	}
	for _, w := range topics {
		if err := c.await(ctx, std, operated, w); err != nil {
			return err
		}
		fmt.Fprintf(std.Out, "restored topic %s: %s, as of %s\n", w.name, human.Plural(int64(len(w.old.Partitions)), "partition"), backup.FormatTime(w.point))
	}
	return nil
}

// checkTopic makes sure that the nodes will find the topic in their own archive.
func (c *RestoreCmd) checkTopic(ctx context.Context, std *stdio.Streams, reader *backup.Reader, w wanted, clusterID *string) error {
	plan, err := reader.Plan(ctx, w.point, func(t *cluster.Topic) bool { return t.ID == w.old.ID })
	if err != nil {
		return err
	}
	if clusterID == nil || *clusterID != plan.Image.ClusterID {
		return exit.Failf("restore a new cluster from it without --running, and copy the topic with `balsa topic export` and `import`",
			"this is the backup of cluster %s, not of the cluster that answers", plan.Image.ClusterID)
	}
	if err := plan.CheckSegments(ctx, plan.Groups); err != nil {
		return err
	}
	if printLosses(std.Err, plan.Losses); !c.Partial && plan.Incomplete() != nil {
		return exit.Failf(partialHint, "%w", plan.Incomplete())
	}
	return nil
}

// order creates the topic with the configs that it had, and with the order to fill it.
func (c *RestoreCmd) order(ctx context.Context, operated *operator.Cluster, w wanted, brokers int) error {
	order := cluster.RestoreOrder{Topic: w.old.ID, Point: w.point, Partitions: int32(len(w.old.Partitions)), Partial: c.Partial}
	spec := operator.TopicSpec{
		Partitions: order.Partitions, Replicas: int16(min(len(w.old.Partitions[0].Target()), brokers)),
		Configs: map[string]*string{cluster.ConfigRestore: new(order.String())},
	}
	for name, value := range w.old.OwnConfigs() {
		spec.Configs[name] = &value
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	_, err := operated.CreateTopic(ctx, spec, w.name)
	switch {
	case errors.Is(err, kerr.TopicAlreadyExists):
		return exit.Failf("a restore overwrites nothing: delete that topic, or restore beside it with --rename", "topic %s exists", w.name)
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return exit.Failf("a restore needs the rights Create on the topic and Alter on the cluster", "restore topic %s: %w", w.name, err)
	}
	return err
}

const (
	awaitInterval = 500 * time.Millisecond
	// awaitQuietly is how long the command waits before it says where to look.
	awaitQuietly = 20 * time.Second
)

// await waits until each partition has a leader and all its replicas.
func (c *RestoreCmd) await(ctx context.Context, std *stdio.Streams, operated *operator.Cluster, w wanted) error {
	for began, told := time.Now(), false; ; {
		limited, cancel := context.WithTimeout(ctx, c.Timeout)
		topic, err := operated.Topic(limited, w.name)
		cancel()
		if r := topic.Replication(); err == nil && r.Leaderless == 0 && r.UnderReplicated == 0 {
			return nil
		}
		if errors.Is(err, kerr.UnknownTopicOrPartition) && time.Since(began) > c.Timeout {
			return fmt.Errorf("topic %s was deleted during its restore", w.name)
		}
		if !told && time.Since(began) > awaitQuietly {
			told = true
			fmt.Fprintf(std.Err, "the nodes are restoring %s, and go on if this command ends; `balsa doctor` shows if they fail\n", w.name)
		}
		if !timers.Sleep(ctx, awaitInterval) {
			return ctx.Err()
		}
	}
}
