package metadata

import (
	"encoding/json/v2"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/jsonform"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/rules/routing"
	"balsa/protocol/tagged"
)

// This file keeps the configs of a declared queue equal to routing.Topology.ConfigValue.

// resourceOf returns the topic or group that has the config of a queue's setting.
func (img *Image) resourceOf(q *routing.Queue, s *queueing.Setting) resource {
	t := img.Topic(q.Name.Topic())
	if s.OfGroup {
		return resource{scope: ScopeGroup, group: t.Name, table: groupConfigs, set: img.GroupConfigs(t.Name)}
	}
	return resource{scope: ScopeTopic, topic: t, table: topicConfigs, set: t.Configs}
}

// fits says whether the configs of a topic make it the queue or the stream that was declared.
func fits(q *routing.Queue, configs map[string]string) bool {
	return q.IsStream() != slices.Contains(splitList(configs["cleanup.policy"]), "ack")
}

// followPolicies returns the records that give a queue the configs of its new policies. The present
// configs follow the declaration old in the topology before. It cannot fail, so it never holds up the
// deletion of a policy.
func (img *Image) followPolicies(
	old *routing.Queue, before routing.Topology, q *routing.Queue, after routing.Topology,
) (records []Record) {
	if !fits(q, img.Topic(q.Name.Topic()).Configs) {
		return nil
	}
	next := q
	for _, s := range q.Settings() {
		res := img.resourceOf(q, s)
		_, stored := old.Alteration(s)
		if !stored && s.Form != queueing.TTL && before.IsAlteredIn(res.set, old, s) {
			old, next = old.WithAlteration(s, s.ValueIn(res.set)), next.WithAlteration(s, s.ValueIn(res.set))
		}
		// Only a new result is written, because stored configs may differ from it without an alteration.
		value := after.ConfigValue(next, s)
		importEnds := s.Form == queueing.TTL && old.HasImportedTTL(res.set) && !next.HasImportedTTL(res.set)
		if value != before.ConfigValue(old, s) || importEnds || stored && value != s.ValueIn(res.set) {
			configs := map[string]string{}
			maps.Copy(configs, res.set)
			s.Store(configs, value)
			records = append(records, res.changes(configs)...)
		}
	}
	if len(next.Altered) > 0 {
		records = append(records, routingChanged{routing.Change{Entry: next}})
	}
	return records
}

// restoreSettings is followPolicies for a topic that came with its configs from a backup. saved is its
// declaration there.
func (img *Image) restoreSettings(saved, q *routing.Queue, after routing.Topology) ([]Record, *failure) {
	for _, s := range q.Settings() {
		value, altered := saved.Alteration(s)
		if !altered {
			continue
		}
		if err := img.resourceOf(q, s).table.find(s.Config).Validate(value); value != "" && err != nil {
			return nil, failf(kerr.InvalidConfig, "%v", err)
		}
		q = q.WithAlteration(s, value)
	}
	return img.followPolicies(saved, routing.Topology{}, q, after), nil
}

// alterations collects the declared queues that one request alters. Its methods accept nil.
type alterations struct {
	// named are the operations on the present resource. AlterConfigs has none: it repeats all values,
	// so only those count that it changes.
	named  []kmsg.IncrementalAlterConfigsRequestResourceConfig
	queues map[string]*routing.Queue // by topic
}

func newAlterations() *alterations { return &alterations{queues: map[string]*routing.Queue{}} }

// alter returns the declaration of a topic or group with the alterations in its next configs, or nil
// if it has no declaration. A config that was removed gets the value of its argument or policy.
func (a *alterations) alter(img *Image, res *resource, configs map[string]string) (*routing.Queue, *failure) {
	name, ofTopic := res.group, configs
	if res.scope == ScopeTopic {
		name = res.topic.Name
	} else if t := img.Topic(name); t != nil {
		ofTopic = t.Configs
	}
	q := img.Routing.Queue(name)
	if a == nil || q == nil || !fits(q, ofTopic) {
		return nil, nil
	}
	if earlier := a.queues[name]; earlier != nil {
		q = earlier
	}
	for _, s := range q.Settings() {
		if s.OfGroup != (res.scope == ScopeGroup) {
			continue
		}
		named := slices.ContainsFunc(a.named, func(op kmsg.IncrementalAlterConfigsRequestResourceConfig) bool {
			return op.Name == s.Config
		})
		switch value, given := s.ValueIn(configs), queueing.Canonical(configs[s.Config]); {
		case given == "" && (named || res.set[s.Config] != ""):
			q = q.WithoutAlteration(s)
			s.Store(configs, img.Routing.ConfigValue(q, s))
		case given == "" && res.scope == ScopeTopic && !fits(q, res.set): // it has lost them with its cleanup.policy
			s.Store(configs, img.Routing.ConfigValue(q, s))
		case value != s.ValueIn(res.set) || named && value == given:
			q = q.WithAlteration(s, value)
			if v := img.Routing.Effective(q, s); v.Value != value {
				return nil, failf(kerr.PolicyViolation, "The operator policy '%s' limits %s of %s to %s. "+
					"Change that policy first.", v.Policy, s.Config, name, v.Value)
			}
		}
	}
	return q, nil
}

// keep notes a result of alter, once its resource is accepted.
func (a *alterations) keep(q *routing.Queue) {
	if q != nil {
		a.queues[q.Name.Topic()] = q
	}
}

// records returns the records that store the alterations.
func (a *alterations) records(img *Image) (records []Record) {
	for _, name := range sortedKeys(a.queues) {
		q := a.queues[name]
		if !slices.Equal(q.Altered.Encode(), img.Routing.Queue(name).Altered.Encode()) {
			records = append(records, routingChanged{routing.Change{Entry: q}})
		}
	}
	return records
}

// addOrigins adds tagged.Origins to the configs of a declared queue's topic or group.
func (img *Image) addOrigins(answer *kmsg.DescribeConfigsResponseResource) {
	q, ofGroup := img.Routing.Queue(answer.ResourceName), answer.ResourceType == kmsg.ConfigResourceTypeGroupConfig
	if q == nil || !ofGroup && answer.ResourceType != kmsg.ConfigResourceTypeTopic {
		return
	}
	origins := map[string]queueing.SettingOrigin{}
	for _, s := range q.Settings() {
		if s.OfGroup == ofGroup {
			origins[s.Config] = img.Routing.Origin(img.resourceOf(q, s).set, q, s)
		}
	}
	value, _ := json.Marshal(origins, jsonform.Stable) // strings cannot fail
	answer.UnknownTags.Set(tagged.Origins, value)
}
