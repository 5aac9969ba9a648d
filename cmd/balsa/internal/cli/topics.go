package cli

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/safetext"
	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
)

// This file adapts package operator to the commands: it reads topics and their configs, and adds
// hints to errors.

// LeaderTimeout is how long a command waits for partitions without a leader. After a node has
// died, the others elect new leaders within that time.
const LeaderTimeout = 5 * time.Second

// Leaderless is the error for a partition that cannot be read now.
func Leaderless(topic string, partition int32) error {
	return Failf("see `balsa cluster status`", "partition %s/%d has no leader that answers", topic, partition)
}

// Topics returns the named topics, sorted by name. It fails with a suggestion if one does not exist.
func Topics(ctx context.Context, cluster *operator.Cluster, names ...string) ([]operator.Topic, error) {
	topics, err := cluster.Topics(ctx, names...)
	return topics, ExplainTopicError(ctx, cluster, err)
}

// Topic is Topics for one topic.
func Topic(ctx context.Context, cluster *operator.Cluster, name string) (operator.Topic, error) {
	topic, err := cluster.Topic(ctx, name)
	return topic, ExplainTopicError(ctx, cluster, err)
}

// NoSuchPartition is the error for a partition that a topic lacks.
func NoSuchPartition(topic string, partition int32) error {
	return Usagef("see `balsa topic describe "+topic+"`", "topic %s has no partition %d", topic, partition)
}

// UnknownTopic names the topic that was probably meant.
func UnknownTopic(ctx context.Context, cluster *operator.Cluster, name string) error {
	all, _ := cluster.Topics(ctx) // without them there is no suggestion
	var names []string
	for _, topic := range all {
		if !topic.Internal {
			names = append(names, topic.Name)
		}
	}
	return NotFound("topic", name, names)
}

// ExplainTopicError adds the hint to an error of package operator. It returns other errors as they are.
func ExplainTopicError(ctx context.Context, cluster *operator.Cluster, err error) error {
	if missing, ok := errors.AsType[*operator.NoTopicError](err); ok && errors.Is(err, kerr.UnknownTopicOrPartition) {
		return UnknownTopic(ctx, cluster, missing.Topic)
	}
	if leader, ok := errors.AsType[*queue.LeaderError](err); ok {
		return Leaderless(leader.Topic, leader.Partition)
	}
	if missing, ok := errors.AsType[*operator.NoGroupError](err); ok {
		hint := "list the groups with `balsa group list`"
		if near := Suggest(missing.Group, missing.Existing); near != "" {
			hint = "did you mean " + near + "? `balsa group list` shows all groups"
		}
		return Failf(hint, "%w", err)
	}
	if _, ok := errors.AsType[*operator.ForeignGroupError](err); ok {
		return Failf("use the tools that come with its clients", "%w", err)
	}
	return err
}

// missingError is about a topic or queue that does not exist.
type missingError struct {
	kind, name string
	near       string // the name that was probably meant; may be empty
}

func (e *missingError) Error() string { return e.kind + " " + e.name + " does not exist" }

// NotFound is the error for a missing topic or queue, as kind says. existing has their names.
func NotFound(kind, name string, existing []string) error {
	missing := &missingError{kind, name, Suggest(name, existing)}
	hint := fmt.Sprintf("list the %[1]ss with `balsa %[1]s list`, create this one with `balsa %[1]s create %[2]s`", kind, safetext.Arguments(name))
	if missing.near != "" {
		hint = fmt.Sprintf("did you mean %[2]s? `balsa %[1]s list` shows all %[1]ss", kind, missing.near)
	}
	return Failf(hint, "%w", missing)
}

// WithDeletionHint changes the hint of [NotFound] for a user who wants no such topic or queue.
func WithDeletionHint(err error) error {
	if missing, ok := errors.AsType[*missingError](err); ok && missing.near == "" {
		return Failf("`balsa "+missing.kind+" list` shows all "+missing.kind+"s; --if-exists makes this a success",
			"%w", missing)
	}
	return err
}

// TopicID writes a topic's UUID as Kafka's own tools do: URL-safe base64 without padding.
func TopicID(id [16]byte) string { return base64.RawURLEncoding.EncodeToString(id[:]) }

// WarnUnchanged warns of a flag that --if-not-exists does not apply to a topic or a queue.
func WarnUnchanged(std *Streams, flag, kind, name string, d queue.Difference) {
	advice := "partitions cannot be removed, so only a new " + kind + " can have fewer"
	if command, ok := operator.TopicRemedy(name, d); ok {
		advice = "`" + command + "` changes it"
	}
	Warnf(std, "%s does not change %s %s, which exists: %s; %s", flag, kind, name, d, advice)
}

// WarnOfTwoReplicas warns if partitions get two replicas.
func WarnOfTwoReplicas(std *Streams, replicas int) {
	if replicas == 2 {
		Warnf(std, "%s; three replicas on three nodes survive the loss of one", operator.TwoReplicas)
	}
}
