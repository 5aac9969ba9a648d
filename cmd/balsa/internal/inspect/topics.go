// Package inspect reads the partitions, offsets and configs of topics for the commands. Its errors
// have hints.
package inspect

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/cmd/balsa/internal/exit"
	"balsa/cmd/balsa/internal/suggest"
	"balsa/internal/operator"
	"balsa/internal/safetext"
	"balsa/protocol/queue"
)

// KnownTopics loads the topics named, or all if none is, and fails with a suggestion if one does
// not exist.
func KnownTopics(ctx context.Context, admin *kadm.Client, names ...string) (kadm.TopicDetails, error) {
	list := admin.ListTopics
	if len(names) > 0 {
		list = admin.ListTopicsWithInternal
	}
	details, err := list(ctx, names...)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if detail, ok := details[name]; !ok || errors.Is(detail.Err, kerr.UnknownTopicOrPartition) {
			return nil, UnknownTopic(ctx, admin, name)
		} else if detail.Err != nil && len(detail.Partitions) == 0 {
			return nil, exit.Failf("", "topic %s: %w", name, detail.Err)
		}
	}
	return details, nil
}

// HasPartition fails if a topic lacks a partition that a flag names.
func HasPartition(topics kadm.TopicDetails, topic string, partition int32) error {
	if _, ok := topics[topic].Partitions[partition]; ok {
		return nil
	}
	return NoSuchPartition(topic, partition)
}

// NoSuchPartition is the error for a partition that a topic lacks.
func NoSuchPartition(topic string, partition int32) error {
	return exit.Usagef("see `balsa topic describe "+topic+"`", "topic %s has no partition %d", topic, partition)
}

// UnknownTopic names the topic that was probably meant.
func UnknownTopic(ctx context.Context, admin *kadm.Client, name string) error {
	all, _ := admin.ListTopics(ctx)
	return NotFound("topic", name, all.Names())
}

// Explain adds the hint to an error of package operator. It returns other errors as they are.
func Explain(ctx context.Context, cluster *operator.Cluster, err error) error {
	if missing, ok := errors.AsType[*operator.NoTopicError](err); ok && errors.Is(err, kerr.UnknownTopicOrPartition) {
		all, _ := cluster.Topics(ctx) // without them there is no suggestion
		var names []string
		for _, topic := range all {
			if !topic.Internal {
				names = append(names, topic.Name)
			}
		}
		return NotFound("topic", missing.Topic, names)
	}
	if leader, ok := errors.AsType[*queue.LeaderError](err); ok {
		return Leaderless(leader.Topic, leader.Partition)
	}
	if missing, ok := errors.AsType[*operator.NoGroupError](err); ok {
		hint := "list the groups with `balsa group list`"
		if near := suggest.Nearest(missing.Group, missing.Existing); near != "" {
			hint = "did you mean " + near + "? `balsa group list` shows all groups"
		}
		return exit.Failf(hint, "%w", err)
	}
	if _, ok := errors.AsType[*operator.ForeignGroupError](err); ok {
		return exit.Failf("use the tools that come with its clients", "%w", err)
	}
	return err
}

// missingError is about a topic or queue that does not exist.
type missingError struct {
	kind, name string
	near       string // the name that was probably meant; may be empty
}

func (e *missingError) Error() string { return e.kind + " " + e.name + " does not exist" }

// NotFound returns a [missingError] with its hint. kind is topic or queue, and existing has their names.
func NotFound(kind, name string, existing []string) error {
	missing := &missingError{kind, name, suggest.Nearest(name, existing)}
	hint := fmt.Sprintf("list the %[1]ss with `balsa %[1]s list`, create this one with `balsa %[1]s create %[2]s`", kind, safetext.Arguments(name))
	if missing.near != "" {
		hint = fmt.Sprintf("did you mean %[2]s? `balsa %[1]s list` shows all %[1]ss", kind, missing.near)
	}
	return exit.Failf(hint, "%w", missing)
}

// ForDeletion changes the hint of [NotFound] for a user who wants no such topic or queue.
func ForDeletion(err error) error {
	if missing, ok := errors.AsType[*missingError](err); ok && missing.near == "" {
		return exit.Failf("`balsa "+missing.kind+" list` shows all "+missing.kind+"s; --if-exists makes this a success", "%w", missing)
	}
	return err
}

// TopicID writes a topic's UUID as Kafka's own tools do: URL-safe base64 without padding.
func TopicID(id [16]byte) string { return base64.RawURLEncoding.EncodeToString(id[:]) }
