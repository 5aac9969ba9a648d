package queue

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/rules/kafkaerr"
	"balsa/internal/rules/schedule"
)

// Settings are the configs of a queue's topic, and the configs of the group with the queue's name.
type Settings struct{ Topic, Group map[string]string }

// Settings returns the effective configs of a queue, without its schedules. Errors: *NotFoundError,
// *NotQueueError, and the brokers' error if the client may not see the configs.
func (q *Queues) Settings(ctx context.Context, queue string) (Settings, error) {
	topic, err := q.settings(ctx, kmsg.ConfigResourceTypeTopic, queue)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return Settings{}, &NotFoundError{queue}
	}
	if err != nil {
		return Settings{}, err
	}
	if policy := topic[ConfigCleanupPolicy]; !IsQueue(policy) {
		return Settings{}, &NotQueueError{queue, policy}
	}
	group, err := q.settings(ctx, kmsg.ConfigResourceTypeGroupConfig, queue)
	// Given to Configure, a schedule would get the caller as its owner, or be copied to another queue.
	maps.DeleteFunc(group, func(name, _ string) bool { return strings.HasPrefix(name, schedule.ConfigPrefix) })
	return Settings{topic, group}, err
}

// settings returns all configs of a topic or group.
func (q *Queues) settings(ctx context.Context, kind kmsg.ConfigResourceType, name string) (map[string]string, error) {
	v, err := q.configValues(ctx, kind, name)
	return v.all, err
}

// Configure sets configs of a queue. Configs that s does not name keep their values. An empty value
// returns a config to its default. The configs of the group are set before those of the topic. So
// after an error, the group may have its new configs and the topic its old ones.
func (q *Queues) Configure(ctx context.Context, queue string, s Settings) error {
	if len(s.Group) > 0 {
		if err := q.setGroupConfigs(ctx, queue, s.Group, false); err != nil {
			return err
		}
	}
	if len(s.Topic) == 0 {
		return nil
	}
	if err := q.alterConfigs(ctx, kmsg.ConfigResourceTypeTopic, queue, s.Topic, false); err != nil {
		return fmt.Errorf("set configs of queue %s: %w", queue, err)
	}
	return nil
}

// alterConfigs sets configs of a resource; an empty value returns one to its default.
func (q *Queues) alterConfigs(ctx context.Context, kind kmsg.ConfigResourceType, name string, configs map[string]string, validateOnly bool) error {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.ValidateOnly = validateOnly
	resource := kmsg.NewIncrementalAlterConfigsRequestResource()
	resource.ResourceType, resource.ResourceName = kind, name
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		config := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		config.Name, config.Op = name, kmsg.IncrementalAlterConfigOpDelete
		if value := configs[name]; value != "" {
			config.Op, config.Value = kmsg.IncrementalAlterConfigOpSet, &value
		}
		resource.Configs = append(resource.Configs, config)
	}
	req.Resources = append(req.Resources, resource)
	resp, err := request[*kmsg.IncrementalAlterConfigsResponse](ctx, q.client, req)
	if err != nil {
		return err
	}
	for _, answer := range resp.Resources {
		if err := kafkaerr.FromCode(answer.ErrorCode, answer.ErrorMessage); err != nil {
			return &refusedConfig{err}
		}
	}
	return nil
}

// refusedConfig is a broker's answer to a change of configs, unlike an error of the connection.
type refusedConfig struct{ error }

func (e *refusedConfig) Unwrap() error { return e.error }
