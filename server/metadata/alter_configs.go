package metadata

import (
	"encoding/json/v2"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/distinct"
	"balsa/internal/jsonform"
	"balsa/protocol"
	"balsa/protocol/rules/mirroring"
	"balsa/protocol/tagged"
	"balsa/raft"
	"balsa/server/metadata/owner"
)

// resource has dynamic configs. It is a topic, a broker, all brokers, a group, or a subscription to
// client metrics.
type resource struct {
	scope  ConfigScope
	topic  *Topic
	broker raft.NodeID
	group  string
	metric string // name of a subscription
	table  *configTable
	set    map[string]string // the current configs; read-only
	check  func(map[string]string) *failure
}

// resourceKey identifies a resource in a request.
type resourceKey struct {
	kind kmsg.ConfigResourceType
	name string
}

// findResource returns the resource that a request to change configs names.
func (d *Decider) findResource(img *Image, key resourceKey) (resource, *failure) {
	switch key.kind {
	case kmsg.ConfigResourceTypeTopic:
		t := img.Topic(key.name)
		if key.name == "" {
			return resource{}, failf(kerr.InvalidRequest, "Default topic resources are not allowed.")
		}
		if t == nil {
			if f := checkTopicName(key.name); f != nil {
				return resource{}, f
			}
			return resource{}, failf(kerr.UnknownTopicOrPartition, "The topic '%s' does not exist.", key.name)
		}
		return resource{scope: ScopeTopic, topic: t, table: topicConfigs, set: t.Configs, check: func(configs map[string]string) *failure {
			if f := topicCheck(t)(configs); f != nil {
				return f
			}
			if f := d.checkMirror(img, t, configs); f != nil {
				return f
			}
			return d.checkTiering(img, t, configs)
		}}, nil
	case kmsg.ConfigResourceTypeBroker:
		id, f := brokerResource(key.name)
		if f != nil {
			return resource{}, f
		}
		if id != raft.NoNode && !slices.Contains(d.knownBrokers(img), id) {
			return resource{}, failf(kerr.BrokerIDNotRegistered, "No broker with id %d found.", id)
		}
		return resource{scope: ScopeBroker, broker: id, table: brokerConfigs, set: img.BrokerConfigs[id], check: func(configs map[string]string) *failure {
			if f := checkCordon(id, configs); f != nil {
				return f
			}
			if f := checkBrokerConfigs(configs); f != nil {
				return f
			}
			return d.checkCleaner(img, id, configs)
		}}, nil
	case kmsg.ConfigResourceTypeGroupConfig:
		if key.name == "" {
			return resource{}, failf(kerr.InvalidRequest, "Default group resources are not allowed.")
		}
		set := img.GroupConfigs(key.name)
		check := func(configs map[string]string) *failure { return checkGroupConfigs(set, configs) }
		return resource{scope: ScopeGroup, group: key.name, table: groupConfigs, set: set, check: check}, nil
	case configResourceClientMetrics:
		if key.name == "" {
			return resource{}, failf(kerr.InvalidRequest, "Subscription name can't be empty")
		}
		return resource{
			scope: ScopeClientMetrics, metric: key.name, table: clientMetricsConfigs, set: img.ClientMetrics[key.name], check: checkClientMetricsConfigs,
		}, nil
	}
	return resource{}, failf(kerr.InvalidRequest, "Unknown resource type %d", key.kind)
}

// brokerResource parses the name of a broker resource. The empty name stands for all brokers and
// gives raft.NoNode.
func brokerResource(name string) (raft.NodeID, *failure) {
	if name == "" {
		return raft.NoNode, nil
	}
	id, err := strconv.ParseInt(name, 10, 32)
	if err != nil || id < 0 {
		return 0, failf(kerr.InvalidRequest, "Broker id must be an integer, but it is: %s", name)
	}
	return raft.NodeID(id), nil
}

// incrementalAlterConfigs answers IncrementalAlterConfigs. Each resource succeeds or fails by
// itself.
func (d *Decider) incrementalAlterConfigs(img *Image, req *kmsg.IncrementalAlterConfigsRequest) Decision {
	resp := req.ResponseKind().(*kmsg.IncrementalAlterConfigsResponse)
	resp.Resources = []kmsg.IncrementalAlterConfigsResponseResource{}
	keyOf := func(r *kmsg.IncrementalAlterConfigsRequestResource) resourceKey {
		return resourceKey{r.ResourceType, r.ResourceName}
	}
	var records []Record
	queues := newAlterations()
	for r, times := range eachOnce(req.Resources, keyOf) {
		queues.named = r.Configs
		next := func(res resource) (map[string]string, *failure) { return d.applyOperations(img, res, r.Configs) }
		changes, f := d.alter(img, keyOf(r), times, &r.UnknownTags, queues, next)
		records = append(records, changes...)
		answer := kmsg.NewIncrementalAlterConfigsResponseResource()
		answer.ResourceType, answer.ResourceName, answer.ErrorCode, answer.ErrorMessage = r.ResourceType, r.ResourceName, f.code(), f.text()
		resp.Resources = append(resp.Resources, answer)
	}
	if records = append(records, queues.records(img)...); req.ValidateOnly {
		records = nil
	}
	return Decision{Records: records, Response: resp}
}

// alterConfigs answers AlterConfigs. The request lists all configs of a resource; those not listed
// are removed, except pauses.
func (d *Decider) alterConfigs(img *Image, req *kmsg.AlterConfigsRequest) Decision {
	resp := req.ResponseKind().(*kmsg.AlterConfigsResponse)
	resp.Resources = []kmsg.AlterConfigsResponseResource{}
	keyOf := func(r *kmsg.AlterConfigsRequestResource) resourceKey {
		return resourceKey{r.ResourceType, r.ResourceName}
	}
	var records []Record
	queues := newAlterations()
	for r, times := range eachOnce(req.Resources, keyOf) {
		next := func(res resource) (map[string]string, *failure) {
			configs, f := replaceConfigs(r.Configs)
			if f == nil && res.scope == ScopeGroup {
				keepPauses(res.set, configs)
			}
			return configs, f
		}
		changes, f := d.alter(img, keyOf(r), times, &r.UnknownTags, queues, next)
		records = append(records, changes...)
		answer := kmsg.NewAlterConfigsResponseResource()
		answer.ResourceType, answer.ResourceName, answer.ErrorCode, answer.ErrorMessage = r.ResourceType, r.ResourceName, f.code(), f.text()
		resp.Resources = append(resp.Resources, answer)
	}
	if records = append(records, queues.records(img)...); req.ValidateOnly {
		records = nil
	}
	return Decision{Records: records, Response: resp}
}

// alter returns the records that change the configs of a resource to those returned by next. tags
// are the tagged fields of the resource in the request. queues is nil for a new queue.
func (d *Decider) alter(
	img *Image, key resourceKey, times int, tags *kmsg.Tags, queues *alterations,
	next func(resource) (map[string]string, *failure),
) ([]Record, *failure) {
	if times > 1 {
		return nil, failf(kerr.InvalidRequest, "Each resource must appear at most once.")
	}
	res, f := d.findResource(img, key)
	if f == nil {
		f = res.checkExpected(tags)
	}
	if f != nil {
		return nil, f
	}
	configs, f := next(res)
	if f == nil {
		f = d.budget.workOnConfigs(res.set, configs)
	}
	if f != nil {
		return nil, f
	}
	if res.scope == ScopeTopic {
		dropQueueDefaults(configs)
	}
	if f := res.check(configs); f != nil {
		return nil, f
	}
	for name, value := range configs {
		configs[name] = strings.TrimSpace(value)
	}
	altered, f := queues.alter(img, &res, configs)
	if f != nil {
		return nil, f
	}
	var before, owners map[owner.Key]owner.Owner
	if res.scope == ScopeGroup {
		before = img.Owners(res.group)
		if owners, f = d.normalizeGroup(img, res.group, configs, tags); f != nil {
			return nil, f
		}
	}
	if f := d.budget.takeConfigs(&res, configs, owners); f != nil {
		return nil, f
	}
	queues.keep(altered)
	return append(res.changes(configs), ownerRecords(res.group, before, owners)...), nil
}

// checkExpected applies tagged.Expected.
func (r *resource) checkExpected(tags *kmsg.Tags) *failure {
	value := protocol.BytesTag(tags, tagged.Expected)
	if len(value) == 0 {
		return nil
	}
	var expected map[string]string
	if json.Unmarshal(value, &expected, jsonform.Lenient) != nil || r.scope != ScopeTopic && r.scope != ScopeGroup {
		return failf(kerr.InvalidRequest, "Expected configs must be a JSON object, for a topic or a group.")
	}
	for _, name := range sortedKeys(expected) {
		if r.set[name] != expected[name] {
			return failf(kerr.InvalidUpdateVersion, "The config %.100s has changed meanwhile.", name)
		}
	}
	return nil
}

// normalizeGroup gives the new configs of a group the form in which they are stored, and returns
// the owners that the group has with them.
func (d *Decider) normalizeGroup(
	img *Image, group string, configs map[string]string, tags *kmsg.Tags,
) (map[owner.Key]owner.Owner, *failure) {
	d.resolver.dropEchoedDefaults(img, group, configs)
	if f := img.checkDeadLetterTopic(group, configs[ConfigDeadLetterTopic]); f != nil {
		return nil, f
	}
	if f := d.stampSchedules(img, group, configs); f != nil {
		return nil, f
	}
	return img.nextOwners(group, configs, tags)
}

// changes returns the records that change r.set to configs.
func (r *resource) changes(configs map[string]string) []Record {
	record := ConfigChanged{Scope: r.scope, Broker: r.broker, Group: r.group, Subscription: r.metric}
	if r.topic != nil {
		record.Topic = r.topic.ID
	}
	var records []Record
	for _, name := range sortedKeys(configs) {
		if value := configs[name]; !has(r.set, name, value) {
			record.Key, record.Value = name, &value
			records = append(records, record)
		}
	}
	for _, name := range sortedKeys(r.set) {
		if _, kept := configs[name]; !kept {
			record.Key, record.Value = name, nil
			records = append(records, record)
		}
	}
	return records
}

func has(configs map[string]string, name, value string) bool {
	v, ok := configs[name]
	return ok && v == value
}

func replaceConfigs(requested []kmsg.AlterConfigsRequestResourceConfig) (map[string]string, *failure) {
	configs := make(map[string]string, len(requested))
	for _, c := range requested {
		if _, twice := configs[c.Name]; twice {
			return nil, duplicateKey()
		}
		if c.Value == nil {
			return nil, failf(kerr.InvalidRequest, "Null value not supported for : %s", c.Name)
		}
		configs[c.Name] = *c.Value
	}
	return configs, nil
}

func duplicateKey() *failure {
	return failf(kerr.InvalidRequest, "Error due to duplicate config keys")
}

// applyOperations returns the configs of a resource after the operations of a request.
func (d *Decider) applyOperations(
	img *Image, res resource, ops []kmsg.IncrementalAlterConfigsRequestResourceConfig,
) (map[string]string, *failure) {
	configs := make(map[string]string, len(res.set)+len(ops))
	maps.Copy(configs, res.set)
	named := make(map[string]bool, len(ops))
	for _, op := range ops {
		if named[op.Name] {
			return nil, duplicateKey()
		}
		named[op.Name] = true
		if op.Op == kmsg.IncrementalAlterConfigOpDelete {
			if mirroring.IsConfig(op.Name) && res.set[op.Name] != "" {
				return nil, failf(kerr.InvalidConfig, "%s cannot be removed.", op.Name)
			}
			// As in Kafka, any key may be removed, even one that does not exist. Stored configs may
			// have a key that the table lacks.
			delete(configs, op.Name)
			continue
		}
		if op.Value == nil {
			return nil, failf(kerr.InvalidRequest, "Null value not supported for : %s", op.Name)
		}
		if op.Op == kmsg.IncrementalAlterConfigOpSet {
			configs[op.Name] = *op.Value
			continue
		}
		list, f := d.editList(img, res, op)
		if f != nil {
			return nil, f
		}
		configs[op.Name] = list
	}
	return configs, nil
}

// editList appends to a LIST config or subtracts from it. If the config is not set, it starts with
// the default.
func (d *Decider) editList(
	img *Image, res resource, op kmsg.IncrementalAlterConfigsRequestResourceConfig,
) (string, *failure) {
	if res.scope == ScopeBroker {
		if f := checkDynamic(op.Name); f != nil {
			return "", f
		}
	}
	if op.Op != kmsg.IncrementalAlterConfigOpAppend && op.Op != kmsg.IncrementalAlterConfigOpSubtract {
		return "", failf(kerr.InvalidRequest, "Unknown operation %d for config %s", op.Op, op.Name)
	}
	def := res.table.find(op.Name)
	if def == nil || def.Type != kmsg.ConfigTypeList {
		return "", failf(kerr.InvalidConfig, "Can't %s to key %s because its type is not LIST.", op.Op, op.Name)
	}
	current, set := res.set[op.Name]
	if !set {
		current = d.resolver.unsetValue(img, def)
	}
	items, edits := splitList(current), splitList(*op.Value)
	if op.Op == kmsg.IncrementalAlterConfigOpAppend {
		return strings.Join(appendMissing(items, edits), ","), nil
	}
	return strings.Join(subtract(items, edits), ","), nil
}

// appendMissing appends the edits that are not in the list yet. Repeated edits count once.
func appendMissing(items, edits []string) []string {
	there := distinct.Set[string]{}
	for _, item := range items {
		there.Add(item)
	}
	for _, edit := range edits {
		if there.Add(edit) {
			items = append(items, edit)
		}
	}
	return items
}

// subtract removes the first occurrence of each edit from the list.
func subtract(items, edits []string) []string {
	times := make(map[string]int, len(edits))
	for _, edit := range edits {
		times[edit]++
	}
	return slices.DeleteFunc(items, func(item string) bool {
		times[item]--
		return times[item] >= 0
	})
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
