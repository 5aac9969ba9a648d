package metadata

import (
	"iter"
	"strings"

	"balsa/internal/immutable"
	"balsa/server/metadata/owner"
)

// topics are the topics of an image. A cluster may have very many, so a change copies none of the others.
type topics struct {
	byID   immutable.Map[TopicID, *Topic]
	byName immutable.Map[string, *Topic] // includes OffsetsTopic
	dotted immutable.Map[string, string] // the names that have a dot, by dottedKey
}

func noTopics() topics {
	return topics{
		immutable.NewMap[TopicID, *Topic](TopicID.Compare),
		immutable.NewMap[string, *Topic](strings.Compare),
		immutable.NewMap[string, string](strings.Compare),
	}
}

// Topic returns the topic that clients see under a name, or nil.
func (img *Image) Topic(name string) *Topic { return img.topics.byName.Get(name) }

// TopicByID returns a topic, the coordinator shards for CoordinatorTopic, or nil.
func (img *Image) TopicByID(id TopicID) *Topic { return img.topics.byID.Get(id) }

// Topics yields all topics and the coordinator shards, in the order of their ids.
func (img *Image) Topics() iter.Seq2[TopicID, *Topic] { return img.topics.byID.All() }

// TopicsByName yields the topics that clients see, including internal ones, in the order of their names.
func (img *Image) TopicsByName() iter.Seq2[string, *Topic] { return img.topics.byName.All() }

// TopicNames yields the names of TopicsByName.
func (img *Image) TopicNames() iter.Seq[string] { return img.topics.byName.Keys() }

// TopicCount returns the number of Topics.
func (img *Image) TopicCount() int { return img.topics.byID.Len() }

// GroupConfigs returns the configs that are set for a group.
func (img *Image) GroupConfigs(group string) map[string]string { return img.groupConfigs.Get(group) }

// AllGroupConfigs yields the groups that have configs, in the order of their names.
func (img *Image) AllGroupConfigs() iter.Seq2[string, map[string]string] {
	return img.groupConfigs.All()
}

// Owners returns the users for whom the broker acts on the holds and routes of a group.
func (img *Image) Owners(group string) map[owner.Key]owner.Owner { return img.owners.Get(group) }

// AllOwners yields the groups that have owners, in the order of their names.
func (img *Image) AllOwners() iter.Seq2[string, map[owner.Key]owner.Owner] { return img.owners.All() }

// The remaining methods change the image, but no image that it was copied from. Call them only on a copy
// that nobody else has yet.

// SetTopic adds a topic, or replaces the one with its id.
//
// The coordinator shards get the name OffsetsTopic. Stored metadata may have a user's topic of that name,
// which keeps it until it is deleted.
func (img *Image) SetTopic(t *Topic) {
	all := &img.topics
	if all.byID = all.byID.With(t.ID, t); t.Internal() {
		if named := img.Topic(OffsetsTopic); named != nil && !named.Internal() {
			return
		}
	}
	if all.byName = all.byName.With(t.Name, t); strings.Contains(t.Name, ".") {
		all.dotted = all.dotted.With(dottedKey(t.Name), t.Name)
	}
}

// DeleteTopic removes a topic that the image has.
func (img *Image) DeleteTopic(t *Topic) {
	all := &img.topics
	if all.byID = all.byID.Without(t.ID); img.Topic(t.Name) == t {
		all.byName, all.dotted = all.byName.Without(t.Name), all.dotted.Without(dottedKey(t.Name))
	}
	if shards := img.TopicByID(CoordinatorTopic); shards != nil && t.Name == OffsetsTopic {
		img.SetTopic(shards)
	}
}

// SetGroupConfigs replaces the configs of a group.
func (img *Image) SetGroupConfigs(group string, configs map[string]string) {
	img.groupConfigs = withGroup(img.groupConfigs, group, configs)
}

// SetOwners replaces the owners of a group.
func (img *Image) SetOwners(group string, owners map[owner.Key]owner.Owner) {
	img.owners = withGroup(img.owners, group, owners)
}

// withGroup stores no empty values, so that equal states have equal images.
func withGroup[K comparable, V any](
	all immutable.Map[string, map[K]V], group string, values map[K]V,
) immutable.Map[string, map[K]V] {
	if len(values) == 0 {
		return all.Without(group)
	}
	return all.With(group, values)
}
