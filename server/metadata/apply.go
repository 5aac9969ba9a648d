package metadata

import (
	"maps"
	"slices"

	"balsa/internal/invariant"
)

// Apply returns the image after an entry with the given records. version is the entry's Raft index.
// The receiver is not changed. Both images share all that the records leave as it is, so the cost
// hardly depends on the number of topics and groups.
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

// builder makes a new image from an existing one. It copies each map and list before its first change.
type builder struct {
	image  Image
	copied map[any]bool // by a field's address, or by part
}

func newBuilder(from *Image) *builder { return &builder{*from, map[any]bool{}} }

// part names the value of a key in a field, such as the configs of one group.
type part struct{ field, key any }

// isShared returns true the first time that it is asked about something. The caller then copies that.
func (b *builder) isShared(what any) bool {
	shared := !b.copied[what]
	b.copied[what] = true
	return shared
}

// own returns a map of the image that may be changed.
func own[M ~map[K]V, K comparable, V any](b *builder, field *M) M {
	if b.isShared(field) {
		*field = maps.Clone(*field)
	}
	return *field
}

// changed returns the map of a part after a key is set, or removed if value is nil.
func changed[K comparable, V any](b *builder, of part, values map[K]V, key K, value *V) map[K]V {
	if b.isShared(of) || values == nil {
		values = maps.Collect(maps.All(values))
	}
	if value == nil {
		delete(values, key)
	} else {
		values[key] = *value
	}
	return values
}

// change is changed for an entity in a field. It stores no empty map, so that equal states have equal images.
func change[E, K comparable, V any](b *builder, field *map[E]map[K]V, entity E, key K, value *V) {
	all := own(b, field)
	if all[entity] = changed(b, part{field, entity}, all[entity], key, value); len(all[entity]) == 0 {
		delete(all, entity)
	}
}

func (b *builder) apply(r Record) {
	switch r := r.(type) {
	case ClusterIDSet:
		invariant.Check(b.image.ClusterID == "", "cluster id set twice: %q, then %q", b.image.ClusterID, r.ID)
		b.image.ClusterID = r.ID
	case BrokerRegistered:
		own(b, &b.image.Brokers)[r.Broker.ID] = r.Broker
		delete(own(b, &b.image.Unregistered), r.Broker.ID)
	case TopicCreated:
		b.topicCreated(r)
	case TopicDeleted:
		b.image.DeleteTopic(b.topic(r.ID))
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
		delete(own(b, &b.image.Brokers), r.ID)
		own(b, &b.image.Unregistered)[r.ID] = true
	case FeatureSet:
		own(b, &b.image.Features)[r.Name] = r.Level
	case QuotaChanged:
		change(b, &b.image.Quotas, r.Entity, r.Key, r.Value)
	case ACLsCreated:
		b.image.ACLs = b.image.ACLs.With(r.Bindings...)
	case ACLsDeleted:
		b.image.ACLs = b.image.ACLs.Without(r.Bindings...)
	case SCRAMChanged:
		change(b, &b.image.SCRAM, r.User, r.Mechanism, r.Credential)
	case TokenSet:
		own(b, &b.image.Tokens)[r.Token.ID] = r.Token
	case TokenDeleted:
		delete(own(b, &b.image.Tokens), r.ID)
	case ownerChanged:
		b.image.SetOwners(r.group, changed(b, part{"owners", r.group}, b.image.Owners(r.group), r.key, r.owner))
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
		if own(b, &b.image.Settings)[r.node] = r.values; len(r.values) == 0 {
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

func (b *builder) topicCreated(r TopicCreated) {
	invariant.Check(b.image.TopicByID(r.Topic.ID) == nil, "topic id %s created twice", r.Topic.ID)
	named := b.image.Topic(r.Topic.Name)
	invariant.Check(named == nil || named.Internal(), "topic %q created twice", r.Topic.Name)
	t := r.Topic
	t.Configs = maps.Clone(t.Configs)
	b.put(&t)
}

func (b *builder) partitionsAdded(r PartitionsAdded) {
	t := b.topic(r.Topic)
	invariant.Check(int(r.First) == len(t.Partitions), "topic %q has %d partitions, but %d are added from %d",
		t.Name, len(t.Partitions), len(r.Partitions), r.First)
	next := *t
	next.Partitions = slices.Concat(t.Partitions, r.Partitions)
	b.put(&next)
}

func (b *builder) partitionChanged(r PartitionChanged) {
	t := b.topic(r.Topic)
	invariant.Check(r.Number >= 0 && int(r.Number) < len(t.Partitions), "topic %q has no partition %d", t.Name, r.Number)
	invariant.Check(r.Partition.Epoch > t.Partitions[r.Number].Epoch, "partition %d of %q went from epoch %d to %d",
		r.Number, t.Name, t.Partitions[r.Number].Epoch, r.Partition.Epoch)
	next := *t
	if b.isShared(part{"partitions", r.Topic}) {
		next.Partitions = slices.Clone(t.Partitions)
	}
	next.Partitions[r.Number] = r.Partition
	b.put(&next)
}

func (b *builder) configChanged(r ConfigChanged) {
	switch r.Scope {
	case ScopeTopic:
		next := *b.topic(r.Topic)
		next.Configs = changed(b, part{"topic configs", r.Topic}, next.Configs, r.Key, r.Value)
		b.put(&next)
	case ScopeBroker:
		change(b, &b.image.BrokerConfigs, r.Broker, r.Key, r.Value)
	case ScopeGroup:
		configs := changed(b, part{"group configs", r.Group}, b.image.GroupConfigs(r.Group), r.Key, r.Value)
		b.image.SetGroupConfigs(r.Group, configs)
	case ScopeClientMetrics:
		change(b, &b.image.ClientMetrics, r.Subscription, r.Key, r.Value)
	default:
		invariant.Check(false, "config of unknown scope %d", r.Scope)
	}
}

func (b *builder) topic(id TopicID) *Topic {
	t := b.image.TopicByID(id)
	invariant.Check(t != nil, "record about the unknown topic id %s", id)
	return t
}

func (b *builder) put(t *Topic) {
	if len(t.Configs) == 0 {
		t.Configs = nil
	}
	if t.Internal() {
		t.Name = OffsetsTopic
	}
	b.image.SetTopic(t)
}
