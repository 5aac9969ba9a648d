package metadata

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"balsa/internal/distinct"
	"balsa/raft"
)

// TopicChange is the difference of a topic between two images.
type TopicChange struct {
	Before *Topic // nil: the topic was created
	After  *Topic // nil: the topic was deleted
}

// Partitions returns the number of partitions before or after the change, whichever is larger.
func (c TopicChange) Partitions() int {
	n := 0
	for _, t := range []*Topic{c.Before, c.After} {
		if t != nil {
			n = max(n, len(t.Partitions))
		}
	}
	return n
}

// ChangedTopics returns the topics that differ between two images. If after was made from before by
// a few entries, it looks only at the topics that these changed. Otherwise it compares one pointer
// for each topic.
//
// The order is that of the entries in the first case, and that of the ids in the second. So brokers
// open new replicas in the same order, however many entries each of them takes at once.
func ChangedTopics(before, after *Image) []TopicChange {
	var changes []TopicChange
	add := func(id TopicID) {
		if old, now := before.TopicByID(id), after.TopicByID(id); old != now {
			changes = append(changes, TopicChange{old, now})
		}
	}
	if entries, known := after.entriesSince(before); known {
		seen := distinct.Set[TopicID]{}
		for _, entry := range entries {
			for _, id := range entry.topics {
				if seen.Add(id) {
					add(id)
				}
			}
		}
		return changes
	}
	for id := range after.Topics() {
		add(id)
	}
	for id := range before.Topics() {
		if after.TopicByID(id) == nil {
			add(id)
		}
	}
	slices.SortFunc(changes, func(a, b TopicChange) int {
		return bytes.Compare(cmp.Or(a.After, a.Before).ID[:], cmp.Or(b.After, b.Before).ID[:])
	})
	return changes
}

// ChangedNames returns the names under which something may differ between two images: a topic, the
// configs or owners of a group, or the declaration, the bindings or the consumers of a queue.
//
// If after was made from before by a few entries, known is true. Then the result has only the names in
// these entries, even of things that came and went. Otherwise it has all names of both images.
func ChangedNames(before, after *Image) (names []string, known bool) {
	seen := distinct.Set[string]{}
	add := func(name string) {
		if seen.Add(name) {
			names = append(names, name)
		}
	}
	entries, known := after.entriesSince(before)
	for _, entry := range entries {
		for _, name := range entry.names {
			add(name)
		}
	}
	if known {
		return names, true
	}
	for _, img := range []*Image{before, after} {
		for name := range img.TopicsByName() {
			add(name)
		}
		for group := range img.AllGroupConfigs() {
			add(group)
		}
		for group := range img.AllOwners() {
			add(group)
		}
	}
	return names, false
}

// SameBrokerConfigs reports whether the dynamic broker configs and the cluster settings are equal in
// both images. If not, the effective configuration of any topic may differ.
func SameBrokerConfigs(a, b *Image) bool {
	perBroker := len(a.BrokerConfigs) > 0 && len(a.Brokers) != len(b.Brokers) // see topicDefault
	return maps.EqualFunc(a.BrokerConfigs, b.BrokerConfigs, maps.Equal) && !perBroker &&
		a.Remembers() == b.Remembers() && maps.Equal(a.Settings[raft.NoNode], b.Settings[raft.NoNode])
}
