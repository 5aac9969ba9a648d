package archiver

import (
	"maps"
	"slices"

	"balsa/internal/archive/replica"
	"balsa/server/cluster"
)

// An exclusive queue ends with its connection, so no client could use a restored one. The workers
// see neither its partition nor its metadata.

// leadersWithoutExclusive is Leaders without the exclusive queues.
func (c Config) leadersWithoutExclusive() []replica.Leader {
	image := c.Machine.Image()
	return slices.DeleteFunc(c.Leaders(), func(l replica.Leader) bool {
		t := image.Topics[l.ID.Topic]
		return t != nil && image.Routing.Queue(t.Name).IsExclusive()
	})
}

// withoutExclusive returns the metadata as if all exclusive queues were deleted. image may be nil.
func withoutExclusive(image *cluster.Image) *cluster.Image {
	if image == nil {
		return nil
	}
	var names []string
	var deletions []cluster.Record
	for q := range image.Routing.Queues() {
		if t := image.TopicsByName[q.Name.Topic()]; t != nil && q.IsExclusive() {
			names, deletions = append(names, t.Name), append(deletions, cluster.TopicDeleted{ID: t.ID})
		}
	}
	if len(names) == 0 {
		return image
	}
	next := image.Apply(image.Version, deletions)
	dropRouting(next, names)
	return next
}

// dropRouting removes the bindings and declarations of some topics from a new image. As in a
// deletion, the group of a declared queue loses its configs and owners.
func dropRouting(image *cluster.Image, topics []string) {
	image.GroupConfigs, image.Owners = maps.Clone(image.GroupConfigs), maps.Clone(image.Owners)
	for _, name := range topics {
		if q := image.Routing.Queue(name); q != nil && !q.IsStream() {
			delete(image.GroupConfigs, name)
			delete(image.Owners, name)
		}
	}
	for _, change := range image.Routing.TopicsDeleted(topics) {
		image.Routing = image.Routing.Apply(change)
	}
}
