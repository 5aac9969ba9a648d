package handler

import (
	"slices"
	"sync"

	"balsa/server/metadata"
)

// deadLetterIndex is Resolver.DeadLetterSources, kept from one image to the next. So a question about one
// topic does not visit all groups. The zero value is ready. Safe for concurrent use.
type deadLetterIndex struct {
	mu     sync.Mutex          // guards the fields below
	image  *metadata.Image     // that they describe
	topics map[string][]string // by group
	groups map[string][]string // by topic, sorted
	// routed has the groups with a dead-letter exchange. Other names than their own decide on their topics.
	routed map[string]struct{}
}

// senders returns the first n groups that send their dead letters to a topic, and that wanted accepts.
func (x *deadLetterIndex) senders(
	r *metadata.Resolver, img *metadata.Image, topic string, n int, wanted func(group string) bool,
) (found []string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.update(r, img)
	for _, group := range x.groups[topic] {
		if len(found) == n {
			break
		}
		if wanted(group) {
			found = append(found, group)
		}
	}
	return found
}

// update makes the index describe img, and returns how many groups it has looked at.
func (x *deadLetterIndex) update(r *metadata.Resolver, img *metadata.Image) (looked int) {
	if x.image == nil {
		x.image, x.routed = metadata.NewImage(), map[string]struct{}{}
		x.topics, x.groups = map[string][]string{}, map[string][]string{}
	}
	if x.image == img {
		return 0
	}
	names, _ := metadata.ChangedNames(x.image, img)
	for group := range x.routed {
		names = append(names, group)
	}
	x.image = img
	for _, group := range names {
		var topics []string
		delete(x.routed, group)
		if img.GroupConfigs(group) != nil {
			topics = r.DeadLetterTopics(img, group)
			if _, _, ok := img.Routing.Queue(group).DeadLetterExchange(); ok {
				x.routed[group] = struct{}{}
			}
		}
		x.set(group, topics)
	}
	return len(names)
}

func (x *deadLetterIndex) set(group string, topics []string) {
	if slices.Equal(x.topics[group], topics) {
		return
	}
	for _, topic := range x.topics[group] {
		i, _ := slices.BinarySearch(x.groups[topic], group)
		if x.groups[topic] = slices.Delete(x.groups[topic], i, i+1); len(x.groups[topic]) == 0 {
			delete(x.groups, topic)
		}
	}
	for _, topic := range topics {
		i, _ := slices.BinarySearch(x.groups[topic], group)
		x.groups[topic] = slices.Insert(x.groups[topic], i, group)
	}
	if x.topics[group] = topics; len(topics) == 0 {
		delete(x.topics, group)
	}
}
