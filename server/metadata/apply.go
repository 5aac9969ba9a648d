package metadata

import (
	"maps"
	"slices"

	"balsa/internal/invariant"
	"balsa/raft"
)

// Apply returns the image after an entry with the given records. version is the entry's Raft index.
// The receiver is not changed. The cost is one shallow copy of each map that the records change.
// Unchanged topics, partitions and configs are shared by both images.
//
// The records must come from a decision about this very image. A record that does not fit breaks an
// invariant.
func (img *Image) Apply(version uint64, records []Record) *Image {
	b := newBuilder(img)
	for _, r := range records {
		b.apply(r)
	}
	b.image.Version, b.image.last = version, img.next(records)
	b.image.tombstones = img.tombstonesAfter(records)
	return &b.image
}

// builder makes a new image from an existing one, copying maps on write. The own flags tell which
// maps are already copies.
type builder struct {
	image              Image
	ownBrokers         bool
	ownTopics          bool
	ownBrokerConfigs   bool
	ownGroupConfigs    bool
	ownTopicConfigs    map[TopicID]bool
	ownConfigsOfBroker map[raft.NodeID]bool
	ownConfigsOfGroup  map[string]bool
	ownClientMetrics   bool
	ownConfigsOfMetric map[string]bool
	ownPartitions      map[TopicID]bool
	ownUnregistered    bool
	ownFeatures        bool
	ownQuotas          bool
	ownQuotasOf        map[QuotaEntity]bool
	ownSCRAM           bool
	ownSCRAMOf         map[string]bool
	ownTokens          bool
	ownSettings        bool
	ownOwners          bool
	ownOwnersOf        map[string]bool
}

func newBuilder(from *Image) *builder {
	return &builder{
		image:              *from,
		ownTopicConfigs:    map[TopicID]bool{},
		ownConfigsOfBroker: map[raft.NodeID]bool{},
		ownConfigsOfGroup:  map[string]bool{},
		ownConfigsOfMetric: map[string]bool{},
		ownPartitions:      map[TopicID]bool{},
		ownQuotasOf:        map[QuotaEntity]bool{},
		ownSCRAMOf:         map[string]bool{},
		ownOwnersOf:        map[string]bool{},
	}
}

func (b *builder) apply(r Record) {
	switch r := r.(type) {
	case ClusterIDSet:
		invariant.Check(b.image.ClusterID == "", "cluster id set twice: %q, then %q", b.image.ClusterID, r.ID)
		b.image.ClusterID = r.ID
	case BrokerRegistered:
		own(&b.image.Brokers, &b.ownBrokers)
		b.image.Brokers[r.Broker.ID] = r.Broker
		if b.image.Unregistered[r.Broker.ID] {
			own(&b.image.Unregistered, &b.ownUnregistered)
			delete(b.image.Unregistered, r.Broker.ID)
		}
	case TopicCreated:
		b.topicCreated(r)
	case TopicDeleted:
		b.topicDeleted(r)
	case PartitionsAdded:
		b.partitionsAdded(r)
	case ConfigChanged:
		b.configChanged(r)
	case ProducerIDsAllocated:
		invariant.Check(r.Next >= b.image.NextProducer, "producer ids went back from %d to %d", b.image.NextProducer, r.Next)
		b.image.NextProducer = r.Next
	case PartitionChanged:
		b.partitionChanged(r)
	case BrokerUnregistered:
		own(&b.image.Brokers, &b.ownBrokers)
		own(&b.image.Unregistered, &b.ownUnregistered)
		delete(b.image.Brokers, r.ID)
		b.image.Unregistered[r.ID] = true
	case FeatureSet:
		own(&b.image.Features, &b.ownFeatures)
		b.image.Features[r.Name] = r.Level
	case QuotaChanged:
		b.quotaChanged(r)
	case ACLsCreated:
		b.image.ACLs = b.image.ACLs.With(r.Bindings...)
	case ACLsDeleted:
		b.image.ACLs = b.image.ACLs.Without(r.Bindings...)
	case SCRAMChanged:
		b.scramChanged(r)
	case TokenSet:
		own(&b.image.Tokens, &b.ownTokens)
		b.image.Tokens[r.Token.ID] = r.Token
	case TokenDeleted:
		own(&b.image.Tokens, &b.ownTokens)
		delete(b.image.Tokens, r.ID)
	case ownerChanged:
		own(&b.image.Owners, &b.ownOwners)
		change(b.image.Owners, b.ownOwnersOf, r.group, r.key, r.owner)
	case routingChanged:
		b.image.Routing = b.image.Routing.Apply(r.change)
	default:
		b.applySetting(r)
	}
}

// applySetting applies the records of ReleaseLevel.
func (b *builder) applySetting(r Record) {
	switch r := r.(type) {
	case settingsSet:
		own(&b.image.Settings, &b.ownSettings)
		if b.image.Settings[r.node] = r.values; len(r.values) == 0 {
			delete(b.image.Settings, r.node)
		}
	case defaultReplicasSet:
		for _, id := range r.topics {
			next := *b.topic(id)
			next.DefaultReplicas = r.follows
			b.put(&next)
		}
	default:
		invariant.Check(false, "unknown record %T", r)
	}
}

// own copies a map of the image before the first write to it.
func own[M ~map[K]V, K comparable, V any](m *M, owned *bool) {
	if !*owned {
		*m, *owned = maps.Clone(*m), true
	}
}

func (b *builder) topicCreated(r TopicCreated) {
	invariant.Check(b.image.Topics[r.Topic.ID] == nil, "topic id %s created twice", r.Topic.ID)
	named := b.image.TopicsByName[r.Topic.Name]
	invariant.Check(named == nil || named.Internal(), "topic %q created twice", r.Topic.Name)
	t := r.Topic
	t.Configs = maps.Clone(t.Configs)
	b.ownTopicConfigs[t.ID] = true
	b.put(&t)
}

func (b *builder) topicDeleted(r TopicDeleted) {
	t := b.topic(r.ID)
	b.ownTopicMaps()
	delete(b.image.Topics, t.ID)
	if b.image.TopicsByName[t.Name] == t {
		delete(b.image.TopicsByName, t.Name)
	}
	if shards := b.image.Topics[CoordinatorTopic]; shards != nil && t.Name == OffsetsTopic {
		b.nameShards(shards)
	}
}

func (b *builder) partitionsAdded(r PartitionsAdded) {
	t := b.topic(r.Topic)
	invariant.Check(int(r.First) == len(t.Partitions), "topic %q has %d partitions, but %d are added from %d",
		t.Name, len(t.Partitions), len(r.Partitions), r.First)
	next := *t
	next.Partitions = slices.Concat(t.Partitions, r.Partitions)
	b.ownPartitions[r.Topic] = true
	b.put(&next)
}

func (b *builder) partitionChanged(r PartitionChanged) {
	t := b.topic(r.Topic)
	invariant.Check(r.Number >= 0 && int(r.Number) < len(t.Partitions), "topic %q has no partition %d", t.Name, r.Number)
	invariant.Check(r.Partition.Epoch > t.Partitions[r.Number].Epoch, "partition %d of %q went from epoch %d to %d",
		r.Number, t.Name, t.Partitions[r.Number].Epoch, r.Partition.Epoch)
	next := *t
	if !b.ownPartitions[r.Topic] {
		next.Partitions, b.ownPartitions[r.Topic] = slices.Clone(t.Partitions), true
	}
	next.Partitions[r.Number] = r.Partition
	b.put(&next)
}

func (b *builder) quotaChanged(r QuotaChanged) {
	own(&b.image.Quotas, &b.ownQuotas)
	change(b.image.Quotas, b.ownQuotasOf, r.Entity, r.Key, r.Value)
}

func (b *builder) scramChanged(r SCRAMChanged) {
	own(&b.image.SCRAM, &b.ownSCRAM)
	change(b.image.SCRAM, b.ownSCRAMOf, r.User, r.Mechanism, r.Credential)
}

// change sets the value of a key in an entity's map, or removes it if value is nil. Maps that are not
// in owned may be shared with other images, and are copied first.
func change[E, K comparable, V any](all map[E]map[K]V, owned map[E]bool, entity E, key K, value *V) {
	values := all[entity]
	if !owned[entity] {
		values, owned[entity] = maps.Clone(values), true
	}
	if value == nil {
		delete(values, key)
	} else {
		if values == nil {
			values = make(map[K]V, 1)
		}
		values[key] = *value
	}
	if len(values) == 0 { // without empty maps, equal states have equal images
		delete(all, entity)
		return
	}
	all[entity] = values
}

func (b *builder) configChanged(r ConfigChanged) {
	switch r.Scope {
	case ScopeTopic:
		next := *b.topic(r.Topic)
		next.Configs = withChange(next.Configs, b.ownTopicConfigs[r.Topic], r)
		b.ownTopicConfigs[r.Topic] = true
		b.put(&next)
	case ScopeBroker:
		own(&b.image.BrokerConfigs, &b.ownBrokerConfigs)
		setOrDelete(b.image.BrokerConfigs, r.Broker, withChange(b.image.BrokerConfigs[r.Broker], b.ownConfigsOfBroker[r.Broker], r))
		b.ownConfigsOfBroker[r.Broker] = true
	case ScopeGroup:
		own(&b.image.GroupConfigs, &b.ownGroupConfigs)
		setOrDelete(b.image.GroupConfigs, r.Group, withChange(b.image.GroupConfigs[r.Group], b.ownConfigsOfGroup[r.Group], r))
		b.ownConfigsOfGroup[r.Group] = true
	case ScopeClientMetrics:
		own(&b.image.ClientMetrics, &b.ownClientMetrics)
		setOrDelete(b.image.ClientMetrics, r.Subscription,
			withChange(b.image.ClientMetrics[r.Subscription], b.ownConfigsOfMetric[r.Subscription], r))
		b.ownConfigsOfMetric[r.Subscription] = true
	default:
		invariant.Check(false, "config of unknown scope %d", r.Scope)
	}
}

// withChange returns configs after a change. It changes a copy, unless the map is owned.
func withChange(configs map[string]string, owned bool, r ConfigChanged) map[string]string {
	if !owned {
		configs = maps.Clone(configs)
	}
	if r.Value == nil {
		delete(configs, r.Key)
		return configs
	}
	if configs == nil {
		configs = make(map[string]string, 1)
	}
	configs[r.Key] = *r.Value
	return configs
}

// setOrDelete stores configs unless they are empty. Without empty maps, equal states have equal
// images.
func setOrDelete[K comparable](all map[K]map[string]string, key K, configs map[string]string) {
	if len(configs) == 0 {
		delete(all, key)
		return
	}
	all[key] = configs
}

func (b *builder) topic(id TopicID) *Topic {
	t := b.image.Topics[id]
	invariant.Check(t != nil, "record about the unknown topic id %s", id)
	return t
}

func (b *builder) put(t *Topic) {
	b.ownTopicMaps()
	if len(t.Configs) == 0 {
		t.Configs = nil
	}
	b.image.Topics[t.ID] = t
	if t.Internal() {
		b.nameShards(t)
		return
	}
	b.image.TopicsByName[t.Name] = t
}

func (b *builder) ownTopicMaps() {
	if b.ownTopics {
		return
	}
	b.image.Topics, b.image.TopicsByName, b.ownTopics = maps.Clone(b.image.Topics), maps.Clone(b.image.TopicsByName), true
}
