package queue

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/tagged"
)

// shareGroups are the share groups of a cluster, with their progress in each topic.
type shareGroups map[string]States

// shareGroups reads the share groups from all brokers. If topics are named, it may leave out the groups
// that read none of them. It retries while a broker does not answer. The brokers themselves wait for the
// election of a coordinator.
func (q *Queues) shareGroups(ctx context.Context, topics ...string) (shareGroups, error) {
	for begun := time.Now(); ; {
		req := kmsg.NewPtrListGroupsRequest()
		req.TypesFilter = []string{"share"}
		if len(topics) > 0 {
			req.UnknownTags.Set(tagged.Readers, []byte(strings.Join(topics, " ")))
		}
		resp, err := kafkaerr.ListGroups(ctx, q.client, req)
		if err == nil {
			names := make([]string, len(resp.Groups))
			for i := range resp.Groups {
				names[i] = resp.Groups[i].Group
			}
			return q.describeListed(ctx, names)
		}
		final := !Temporary(err) || errors.Is(err, kafkaerr.ErrIncomplete)
		if final || time.Since(begun) >= q.timeout() || !timers.Sleep(ctx, retryPause) {
			return nil, fmt.Errorf("list share groups: %w", err)
		}
	}
}

// describeListed leaves out the groups that the client may not describe. A list has those too if the
// client may describe the cluster.
func (q *Queues) describeListed(ctx context.Context, names []string) (shareGroups, error) {
	groups, err := q.Describe(ctx, names...)
	if !errors.Is(err, kerr.GroupAuthorizationFailed) {
		return groups, err
	}
	req := &kmsg.FindCoordinatorRequest{CoordinatorKeys: names}
	found, failed := request[*kmsg.FindCoordinatorResponse](ctx, q.client, req)
	if failed != nil {
		return nil, err
	}
	var allowed []string
	for _, c := range found.Coordinators {
		if c.ErrorCode != kerr.GroupAuthorizationFailed.Code {
			allowed = append(allowed, c.Key)
		}
	}
	return q.Describe(ctx, allowed...)
}

// of returns the groups that read a topic, sorted.
func (g shareGroups) of(topic string) []string {
	names := []string{}
	for group, states := range g {
		for _, state := range states[topic] {
			if state.Start >= 0 || state.Err != nil { // the leader of a partition may not answer now
				names = append(names, group)
				break
			}
		}
	}
	slices.Sort(names)
	return names
}

// only returns the groups that read this topic and nothing else, sorted.
func (g shareGroups) only(topic string) []string {
	return slices.DeleteFunc(g.of(topic), func(group string) bool {
		for other := range g[group] {
			if other != topic && slices.Contains(g.of(other), group) {
				return true
			}
		}
		return false
	})
}

// Reads returns nil if a group may receive from a topic, and a *GroupError if a queue keeps no
// messages for it. Receiving must not create a group, because a queue keeps every message until all
// of its groups have acknowledged it: a typo in a name would fill the disk. Other topics keep no
// messages for groups, so any group may receive from them.
func (q *Queues) Reads(ctx context.Context, group, topic string) error {
	described, err := q.Describe(ctx, group)
	if err != nil {
		return err
	}
	if len(shareGroups(described).of(topic)) > 0 {
		return nil
	}
	if _, err := q.queue(ctx, topic); err != nil {
		_, missing := errors.AsType[*NotFoundError](err)
		if _, other := errors.AsType[*NotQueueError](err); missing || other || kafkaerr.IsDenied(err) {
			return nil // receiving reports a topic that is missing or forbidden
		}
		return err
	}
	groups, err := q.shareGroups(ctx, topic)
	if err != nil {
		return err
	}
	return &GroupError{Queue: topic, Group: group, Groups: groups.of(topic)}
}

// deadLetterTopics returns the dead-letter topic of each group that has one.
func (q *Queues) deadLetterTopics(ctx context.Context, groups ...string) (map[string]string, error) {
	configs, err := q.configs(ctx, kmsg.ConfigResourceTypeGroupConfig, groups, ConfigDeadLetters)
	if err != nil {
		return nil, err
	}
	topics := map[string]string{}
	for group, config := range configs {
		if topic := config[ConfigDeadLetters]; topic != "" {
			topics[group] = topic
		}
	}
	return topics, nil
}

// allDeadLetterTopics is deadLetterTopics for every group. A client that may not see the configs of a
// group gets the topic if it may describe that.
func (q *Queues) allDeadLetterTopics(ctx context.Context, groups shareGroups) (map[string]string, error) {
	topics, err := q.deadLetterTopics(ctx, slices.Collect(maps.Keys(groups))...)
	if err != nil {
		return nil, err
	}
	for group, states := range groups {
		if topic := states.deadLetters().topic; topic != "" && topics[group] == "" {
			topics[group] = topic
		}
	}
	return topics, nil
}

// distinct returns the topics of these groups, sorted and without duplicates.
func distinct(topics map[string]string, groups []string) []string {
	found := []string{}
	for _, group := range groups {
		if topic, ok := topics[group]; ok {
			found = append(found, topic)
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// ConfigError means that the brokers refuse the value of a config of a group.
type ConfigError struct {
	Group  string
	Config string // its name; empty if the brokers do not say it
	Err    error
}

func (e *ConfigError) Error() string {
	return fmt.Sprintf("set configs of group %s: %v", e.Group, e.Err)
}

// Unwrap returns the brokers' error.
func (e *ConfigError) Unwrap() error { return e.Err }
