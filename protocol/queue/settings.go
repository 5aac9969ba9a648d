package queue

import (
	"context"
	"errors"
	"maps"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/rules/schedule"
)

// Settings are the configs of a queue's topic, and the configs of the group with the queue's name.
type Settings struct {
	Topic, Group map[string]string
	// IfTopic makes Configure fail with ErrConflict unless these configs of the topic still have these
	// values; empty: not set. It protects a change of Topic that depends on the earlier value.
	IfTopic map[string]string
	// PolicyTTL is the time to live, in ms, that a policy of AMQP gives new messages, or empty. Configure
	// ignores it.
	PolicyTTL string
}

// Settings returns the effective configs of a queue, without its schedules. Errors: *NotFoundError,
// *NotQueueError, and the brokers' error if the client may not see the configs.
func (q *Queues) Settings(ctx context.Context, queue string) (Settings, error) {
	topic, err := q.configValues(ctx, kmsg.ConfigResourceTypeTopic, queue)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return Settings{}, &NotFoundError{queue}
	}
	if err != nil {
		return Settings{}, err
	}
	if policy := topic.all[ConfigCleanupPolicy]; !IsQueue(policy) {
		return Settings{}, &NotQueueError{queue, policy}
	}
	group, err := q.settings(ctx, kmsg.ConfigResourceTypeGroupConfig, queue)
	// Given to Configure, a schedule would get the caller as its owner, or be copied to another queue.
	maps.DeleteFunc(group, func(name, _ string) bool { return strings.HasPrefix(name, schedule.ConfigPrefix) })
	s := Settings{Topic: topic.all, Group: group}
	if ttl := topic.origins[ConfigRetention]; ttl.ByPolicy() {
		s.PolicyTTL = ttl.Value
	}
	return s, err
}

// settings returns all configs of a topic or group.
func (q *Queues) settings(ctx context.Context, kind kmsg.ConfigResourceType, name string) (map[string]string, error) {
	v, err := q.configValues(ctx, kind, name)
	return v.all, err
}

// Configure sets configs of a queue. Configs that s does not name keep their values. An empty value
// returns a config to its default. If the brokers refuse one config, none is set.
func (q *Queues) Configure(ctx context.Context, queue string, s Settings) error {
	topic := ofTopic(queue, s.Topic)
	topic.expected = s.IfTopic
	return q.alterTogether(ctx, ofGroup(queue, s.Group), topic)
}
