package bridge

import (
	"sync"

	"balsa/protocol/queue"
	"balsa/server/metadata"
	"balsa/server/sqs"
)

// queueTopics finds the topics of queues. It remembers them until the metadata changes, because
// every request asks for one.
type queueTopics struct {
	machine  *metadata.Machine
	resolver *metadata.Resolver

	mu    sync.Mutex
	image *metadata.Image      // guarded by mu
	found map[string]sqs.Topic // topics of image that requests have named; guarded by mu
}

// find returns the topic of a queue.
func (q *queueTopics) find(name string) (sqs.Topic, bool) {
	image := q.machine.Image()
	if t := image.Topic(name); t != nil {
		return q.topic(image, t)
	}
	return sqs.Topic{}, false
}

// topic returns the properties of a topic that package sqs needs; ok is false if the topic is not a
// queue.
func (q *queueTopics) topic(image *metadata.Image, t *metadata.Topic) (found sqs.Topic, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.image != image {
		q.image, q.found = image, map[string]sqs.Topic{}
	}
	if found, ok = q.found[t.Name]; ok {
		return found, true
	}
	c := q.resolver.TopicConfig(image, t)
	if !c.CleanupAck {
		return sqs.Topic{}, false
	}
	found = sqs.Topic{ID: t.ID, Extras: sqs.ParseExtras(t.Configs[sqs.ConfigExtras]), Delays: c.DelayMs > 0, Content: c.DeduplicateContent}
	found.Deduplicates, found.Lock = c.DeduplicateIDs, image.GroupConfigs(t.Name)[queue.ConfigVisibility]
	q.found[t.Name] = found
	return found, true
}
