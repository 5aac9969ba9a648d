package amqp

import (
	"balsa/internal/distinct"
	"balsa/protocol/rules/routing"
	"balsa/server/metadata"
)

// sweepLists has the entries that a sweep looks at. It follows the changes of the metadata, so its work does
// not grow with the number of queues.
type sweepLists struct {
	of *metadata.Image
	// queues has the topics on which each process holds something: the queue itself, or a consumer.
	queues map[routing.Process]distinct.Set[string]
	// exclusive has the exclusive queues of this process, by topic.
	exclusive map[string]*routing.Queue
}

// follow brings the lists up to date, and returns the topics that may have changed.
func (l *sweepLists) follow(image *metadata.Image, own routing.Process) (changed []string) {
	if l.of == nil {
		l.of = metadata.NewImage()
		l.queues, l.exclusive = map[routing.Process]distinct.Set[string]{}, map[string]*routing.Queue{}
	}
	changed, _ = metadata.ChangedNames(l.of, image)
	for _, topic := range changed {
		for _, e := range heldOn(l.of.Routing, topic) {
			if delete(l.queues[e.holder.Process], topic); len(l.queues[e.holder.Process]) == 0 {
				delete(l.queues, e.holder.Process)
			}
		}
		for _, e := range heldOn(image.Routing, topic) {
			if l.queues[e.holder.Process] == nil {
				l.queues[e.holder.Process] = distinct.Set[string]{}
			}
			l.queues[e.holder.Process].Add(topic)
		}
		if q := image.Routing.Queue(topic); q.IsExclusive() && q.Exclusive.Process == own {
			l.exclusive[topic] = q
		} else {
			delete(l.exclusive, topic)
		}
	}
	l.of = image
	return changed
}

// heldEntry is an exclusive queue or a consumer.
type heldEntry struct {
	holder  routing.Holder
	removal routing.Operation
}

// heldOn returns the entries of a queue that end with their holders.
func heldOn(t routing.Topology, topic string) (entries []heldEntry) {
	if q := t.Queue(topic); q.IsExclusive() {
		entries = append(entries, heldEntry{q.Exclusive, routing.Operation{Verb: routing.Expire, Entry: q}})
	}
	for c := range t.ConsumersOf(topic) {
		entries = append(entries, heldEntry{c.ID, routing.Operation{Verb: routing.Lose, Entry: c}})
	}
	return entries
}
