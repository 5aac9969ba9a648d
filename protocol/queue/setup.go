package queue

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/jsonform"
	"balsa/protocol"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/rules/keylimit"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/rules/schedule"
	"balsa/protocol/tagged"
)

// Setup describes a queue in the words of `balsa queue create`.
type Setup struct {
	Name       string `json:"name"`
	Partitions int    `json:"partitions"`
	Replicas   int    `json:"replicas"`
	// Settings hold for all groups. They are nil if the client may not see the topic's configs.
	Settings []Setting    `json:"settings"`
	Groups   []GroupSetup `json:"groups"` // those that the client may describe
}

// GroupSetup is the part of a Setup that each group has for itself.
type GroupSetup struct {
	Name   string `json:"name"`
	Paused bool   `json:"paused"`
	// Settings are nil if the client may not see the group's configs. The fields below are then
	// unknown, too.
	Settings      []Setting      `json:"settings"`
	Exceptions    int            `json:"exceptions,omitzero"` // keys that have a Limit of their own
	Subscriptions []Subscription `json:"subscriptions,omitempty"`
}

// Setting is the present value of one setting.
type Setting struct {
	// Name is that of the flag of `balsa queue create`. A config without a flag has its own name,
	// and is listed only if it was set.
	Name    string `json:"name"`
	Value   string `json:"value"`   // as the flag takes it
	Default bool   `json:"default"` // it was not set for this queue
	Help    string `json:"-"`       // empty for a config without a flag, which Change does not take
	Config  string `json:"config"`
	// Source is default or set. If AMQP has declared the queue, it can also be argument, policy, operator
	// policy or altered.
	Source string `json:"source"`
	Policy string `json:"policy,omitempty"` // the name of that source
}

// Setup returns the settings of a queue and its groups. Errors: *NotFoundError, *NotQueueError.
func (q *Queues) Setup(ctx context.Context, queue string) (Setup, error) {
	t, err := q.queue(ctx, queue)
	if err != nil {
		return Setup{}, err
	}
	s := Setup{Name: queue, Partitions: len(t.partitions), Replicas: t.replicas(), Groups: []GroupSetup{}}
	ofTopic, err := q.topicValues(ctx, queue)
	if unlessDenied(err) != nil {
		return Setup{}, err
	}
	s.Settings = ofTopic.settings(topicOptions())
	groups, err := q.shareGroups(ctx, queue)
	if err != nil {
		return Setup{}, err
	}
	for _, group := range groups.of(queue) {
		v, err := q.groupValues(ctx, group)
		if unlessDenied(err) != nil {
			return Setup{}, err
		}
		g := GroupSetup{Name: group, Paused: groups[group].paused(queue), Settings: v.settings(groupOptions(queue))}
		if limits := keylimit.Read(v.all); limits != nil {
			g.Exceptions = len(limits.Exceptions)
		}
		if group == queue {
			if g.Subscriptions, err = q.Subscriptions(ctx, queue); err != nil {
				return Setup{}, err
			}
		}
		s.Groups = append(s.Groups, g)
	}
	return s, nil
}

func unlessDenied(err error) error {
	if kafkaerr.IsDenied(err) {
		return nil
	}
	return err
}

// configValues are the effective configs of a queue's topic or group. The zero value means that
// they are unknown.
type configValues struct {
	all     map[string]string
	sources map[string]kmsg.ConfigSource
	origins map[string]queueing.SettingOrigin // only for a queue that AMQP has declared
}

func (q *Queues) configValues(ctx context.Context, kind kmsg.ConfigResourceType, name string) (configValues, error) {
	resources, err := q.describeConfigs(ctx, kind, []string{name}, nil)
	if err != nil {
		return configValues{}, err
	}
	v := configValues{all: map[string]string{}, sources: map[string]kmsg.ConfigSource{}}
	for _, resource := range resources {
		if err := kafkaerr.FromCode(resource.ErrorCode, resource.ErrorMessage); err != nil {
			return configValues{}, fmt.Errorf("read the configs of %s: %w", name, err)
		}
		_ = json.Unmarshal(
			protocol.BytesTag(&resource.UnknownTags, tagged.Origins), &v.origins, jsonform.Lenient,
		) // it may be missing
		for _, c := range resource.Configs {
			if c.Value != nil {
				v.all[c.Name], v.sources[c.Name] = *c.Value, c.Source
			}
		}
	}
	return v, nil
}

func (q *Queues) topicValues(ctx context.Context, queue string) (configValues, error) {
	v, err := q.configValues(ctx, kmsg.ConfigResourceTypeTopic, queue)
	if err == nil && !expires(v.all[ConfigCleanupPolicy]) {
		v.all[ConfigRetention], v.sources[ConfigRetention] = "-1", kmsg.ConfigSourceDefaultConfig
	}
	return v, err
}

// expires says whether retention.ms holds for a queue with this cleanup policy.
func expires(policy string) bool { return strings.Contains(policy, "delete") }

func (q *Queues) groupValues(ctx context.Context, group string) (configValues, error) {
	v, err := q.configValues(ctx, kmsg.ConfigResourceTypeGroupConfig, group)
	// Brokers show the default of queues only for a group with the name of one.
	if v.sources[ConfigMaxInFlight] == kmsg.ConfigSourceDefaultConfig {
		v.all[ConfigMaxInFlight] = strconv.Itoa(queueing.QueueMaxInFlight)
	}
	return v, err
}

// isSet says whether a config was set for this topic or group itself.
func (v configValues) isSet(config string) bool {
	return v.sources[config] == kmsg.ConfigSourceDynamicTopicConfig || v.sources[config] == kmsg.ConfigSourceGroupConfig
}

// sourceSet is the Setting.Source of a config that has no argument or policy.
const sourceSet = "set"

// origin returns the value that holds for a config, with its source.
func (v configValues) origin(config string) queueing.Sourced {
	if o, declared := v.origins[config]; declared {
		o.Value = cmp.Or(o.Value, v.all[config])
		return o.Sourced
	} else if v.isSet(config) {
		return queueing.Sourced{Value: v.all[config], Source: sourceSet}
	}
	return queueing.Sourced{Value: v.all[config], Source: queueing.FromDefault}
}

// settings returns the values of some options, and then the other configs that were set.
func (v configValues) settings(options []option) (list []Setting) {
	if v.all == nil {
		return nil
	}
	others := maps.Clone(v.all)
	for _, o := range options {
		from := v.origin(o.config)
		list = append(list, Setting{
			Name: o.name, Value: o.show(from.Value), Default: !v.isSet(o.config) && !from.ByPolicy(), Help: o.help,
			Config: o.config, Source: from.Source, Policy: from.Policy,
		})
		delete(others, o.config)
	}
	for _, config := range slices.Sorted(maps.Keys(others)) {
		if v.isSet(config) && !shownElsewhere(config) {
			list = append(list, Setting{Name: config, Value: others[config], Config: config, Source: sourceSet})
		}
	}
	return list
}

// shownElsewhere says whether a config is one that each queue has, or that has commands of its own.
func shownElsewhere(config string) bool {
	return slices.ContainsFunc([]string{
		ConfigCleanupPolicy, ConfigOffsetReset, ConfigFilter, schedule.ConfigPrefix, queueing.ExtrasConfig,
		keylimit.ConfigPaused, keylimit.ConfigInFlight, keylimit.ConfigRate,
	}, func(prefix string) bool { return strings.HasPrefix(config, prefix) })
}
