package mirror

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/kafkaerr"
)

// configsInterval is how often configs and ACLs are copied.
const configsInterval = 30 * time.Second

const century = 100 * 365 * 24 * time.Hour

// pinned are the configs that decide which records a topic keeps and accepts. They are copied even if
// they have the source's default, because the target's default may differ.
var pinned = []string{
	"cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms",
	"max.message.bytes", "message.timestamp.type", "message.timestamp.after.max.ms", "message.timestamp.before.max.ms",
}

// ownPrefixes begin the configs that describe a cluster's disks, replicas and archive. The target keeps
// its own: Kafka's flush.messages, for example, would turn its fsync off.
var ownPrefixes = []string{
	"flush.", "min.insync.replicas", "unclean.", "remote.", "local.retention.",
	"leader.replication.", "follower.replication.",
}

func isOwn(config string) bool {
	return slices.ContainsFunc(ownPrefixes, func(prefix string) bool { return strings.HasPrefix(config, prefix) })
}

// setting is a config with a value.
type setting struct{ name, value string }

// topicConfigs are the effective configs of a topic, or the reason why they are unknown.
type topicConfigs struct {
	values map[string]kmsg.DescribeConfigsResponseResourceConfig
	err    error
}

// readConfigs returns an entry for each topic. Without names it reads all configs.
func readConfigs(ctx context.Context, client kmsg.Requestor, topics []*topic, names ...string) map[string]topicConfigs {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, t := range topics {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: t.name, ConfigNames: names,
		})
	}
	resp, err := req.RequestWith(ctx, client)
	all := map[string]topicConfigs{}
	for _, t := range topics {
		all[t.name] = topicConfigs{err: cmp.Or(err, errNoAnswer)}
	}
	if err != nil {
		return all
	}
	for _, r := range resp.Resources {
		c := topicConfigs{values: map[string]kmsg.DescribeConfigsResponseResourceConfig{}}
		if err := kafkaerr.FromCode(r.ErrorCode, r.ErrorMessage); err != nil {
			c.err = fmt.Errorf("DescribeConfigs: %w", err)
		}
		for _, config := range r.Configs {
			if config.Name == "delete.retention.ms" && config.Value != nil && *config.Value == "-1" {
				config.Value = new(strconv.FormatInt(century.Milliseconds(), 10)) // Redpanda's "for ever"
			}
			if config.Value != nil {
				c.values[config.Name] = config
			}
		}
		all[r.ResourceName] = c
	}
	return all
}

// wanted returns the source's configs that must be set in the target. target is nil for a new topic.
func (c topicConfigs) wanted(target *topicConfigs) (changes []setting) {
	for _, name := range slices.Sorted(maps.Keys(c.values)) {
		config := c.values[name]
		needed := config.Source != kmsg.ConfigSourceDefaultConfig || slices.Contains(pinned, name)
		if target != nil {
			if has := target.values[name]; has.Source == kmsg.ConfigSourceDynamicTopicConfig {
				needed = *has.Value != *config.Value // also if the source is back at its default
			}
		}
		if needed && !isOwn(name) {
			changes = append(changes, setting{name, *config.Value})
		}
	}
	return changes
}

// copyConfigs reads the configs of the mirrors that are due, and corrects those of the target.
func (m *Mirror) copyConfigs(ctx context.Context, topics []*topic, problems map[string]error) {
	due := slices.DeleteFunc(slices.Clone(topics), func(t *topic) bool {
		return !t.isMirror() || problems[t.name] != nil ||
			time.Since(t.configsRead) < configsInterval && t.configsProblem == nil && !t.awaitsRules()
	})
	changed := map[setting][]string{} // the topics that have got each setting
	for chunk := range slices.Chunk(due, topicsAtOnce) {
		source := readConfigs(ctx, m.Source, chunk)
		var target map[string]topicConfigs
		if m.mode != observing {
			target = readConfigs(ctx, m.Target, chunk)
		}
		for _, t := range chunk {
			err := atSource(source[t.name].err)
			if err == nil && target != nil {
				var changes []setting
				changes, err = m.alter(ctx, t.name, source[t.name], target[t.name])
				for _, c := range changes {
					changed[c] = append(changed[c], t.name)
				}
			}
			switch {
			case err == nil:
				t.rules, t.configsRead, t.configsProblem = source[t.name].rules(), time.Now(), nil
			case t.configsRead.IsZero():
				problems[t.name] = err
			default:
				t.configsProblem = t.configsProblem.followedBy(fmt.Errorf("copy the configs: %w", err))
			}
		}
	}
	for c, topics := range changed {
		m.tell("%s: %s is now %s, because a mirror has the configs of its source", Some(topics), c.name, c.value)
	}
}

// alter gives a mirror the configs of its source, and returns the changed ones.
func (m *Mirror) alter(ctx context.Context, topic string, source, target topicConfigs) ([]setting, error) {
	if target.err != nil {
		return nil, atTarget(target.err)
	}
	changes, err := m.accepted(ctx, topic, source.wanted(&target))
	if err == nil && len(changes) > 0 {
		err = setConfigs(ctx, m.Target, []string{topic}, changes)
	}
	if err != nil {
		return nil, err
	}
	return changes, nil
}

func alterRequest(topics []string, configs []setting) *kmsg.IncrementalAlterConfigsRequest {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	for _, topic := range topics {
		r := kmsg.NewIncrementalAlterConfigsRequestResource()
		r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeTopic, topic
		for _, c := range configs {
			r.Configs = append(r.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{
				Name: c.name, Op: kmsg.IncrementalAlterConfigOpSet, Value: new(c.value),
			})
		}
		req.Resources = append(req.Resources, r)
	}
	return req
}

// setConfigs sets the same configs for all topics. It returns the first error.
func setConfigs(ctx context.Context, target *kgo.Client, topics []string, configs []setting) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	resp, err := alterRequest(topics, configs).RequestWith(ctx, target)
	if err != nil {
		return atTarget(err)
	}
	for _, r := range resp.Resources {
		if err := kafkaerr.FromCode(r.ErrorCode, r.ErrorMessage); err != nil {
			return atTarget(fmt.Errorf("topic %s: %w", r.ResourceName, err))
		}
	}
	return nil
}

// accepted returns the configs that the target accepts, and names the others. The target decides, so
// this package needs no list of its configs.
func (m *Mirror) accepted(ctx context.Context, topic string, configs []setting) (kept []setting, _ error) {
	for _, c := range configs {
		reason, known := m.refused[c]
		if !known {
			var err error
			if reason, err = m.refusal(ctx, topic, c); err != nil {
				return nil, atTarget(err)
			}
			m.refused[c] = reason
			if reason != "" {
				m.tell("the config %s=%s is not copied (first seen in topic %s): %s", c.name, c.value, topic, reason)
			}
		}
		if reason == "" {
			kept = append(kept, c)
		}
	}
	return kept, nil
}

// refusal asks the target why it would refuse a config for a topic. It returns "" if it would not.
func (m *Mirror) refusal(ctx context.Context, topic string, c setting) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	create := kmsg.NewPtrCreateTopicsRequest()
	create.ValidateOnly, create.Topics = true, []kmsg.CreateTopicsRequestTopic{newTopic(topic, []setting{c})}
	created, err := create.RequestWith(ctx, m.Target)
	if err != nil || len(created.Topics) != 1 {
		return "", cmp.Or(err, errNoAnswer)
	}
	code, message := created.Topics[0].ErrorCode, created.Topics[0].ErrorMessage
	if code == kerr.TopicAlreadyExists.Code {
		alter := alterRequest([]string{topic}, []setting{c})
		alter.ValidateOnly = true
		altered, err := alter.RequestWith(ctx, m.Target)
		if err != nil || len(altered.Resources) != 1 {
			return "", cmp.Or(err, errNoAnswer)
		}
		code, message = altered.Resources[0].ErrorCode, altered.Resources[0].ErrorMessage
	}
	// UNSUPPORTED_VERSION: some node of the target is too old for the config.
	if (code == kerr.InvalidConfig.Code || code == kerr.UnsupportedVersion.Code) && message != nil {
		return *message, nil
	}
	return "", kafkaerr.FromCode(code, message)
}
