package backup

import (
	"balsa/server/metadata"
)

// An exclusive queue ends with its connection, so no client could use a restored one. Its partition is
// not backed up, its changes cause no upload, and a Reader removes it from the metadata.

// IsExclusive reports whether a topic is an exclusive queue.
func IsExclusive(image *metadata.Image, topic metadata.TopicID) bool {
	t := image.TopicByID(topic)
	return t != nil && image.Routing.Queue(t.Name).IsExclusive()
}

// WithoutExclusive returns the metadata as if all exclusive queues were deleted.
func WithoutExclusive(image *metadata.Image) *metadata.Image {
	var names []string
	var deletions []metadata.Record
	for q := range image.Routing.Queues() {
		if t := image.Topic(q.Name.Topic()); t != nil && q.IsExclusive() {
			names, deletions = append(names, t.Name), append(deletions, metadata.TopicDeleted{ID: t.ID})
		}
	}
	if len(names) == 0 {
		return image
	}
	next := image.Apply(image.Version, deletions)
	DropRouting(next, names)
	return next
}

// DropRouting removes the bindings and declarations of some topics from a new image. As in a
// deletion, the group of a declared queue loses its configs and owners.
func DropRouting(image *metadata.Image, topics []string) {
	for _, name := range topics {
		if q := image.Routing.Queue(name); q != nil && !q.IsStream() {
			image.SetGroupConfigs(name, nil)
			image.SetOwners(name, nil)
		}
	}
	for _, change := range image.Routing.TopicsDeleted(topics) {
		image.Routing = image.Routing.Apply(change)
	}
}
