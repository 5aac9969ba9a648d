package bridge

import (
	"slices"
	"sync"

	"balsa/server/access"
	"balsa/server/metadata"
)

// queueNames lists the queues in this node's metadata. Kafka's requests would have to describe the
// configs of every topic for that. They cost more, and need a right that senders and workers lack.
type queueNames struct {
	image    func() *metadata.Image
	resolver *metadata.Resolver
	rights   func(access.Caller) *access.Rights

	mu     sync.Mutex
	listed *metadata.Image // guarded by mu
	names  []string        // of the queues in listed, sorted; guarded by mu, and never changed
}

// of returns the names of the queues that a caller may describe, sorted. The caller owns the
// result.
func (q *queueNames) of(caller access.Caller) []string {
	names, rights := slices.Clone(q.all(q.image())), q.rights(caller)
	if rights == nil {
		return names
	}
	topics := rights.Topics()
	return slices.DeleteFunc(names, func(name string) bool { return !topics.MayDescribe(name) })
}

func (q *queueNames) all(image *metadata.Image) []string {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.listed != image {
		q.listed, q.names = image, nil
		for name := range image.TopicsByName() {
			if q.resolver.IsQueue(image, name) {
				q.names = append(q.names, name)
			}
		}
	}
	return q.names
}
