package routing

import (
	"slices"
	"strings"

	"balsa/protocol/rules/queueing"
)

// maxSearchSteps bounds DeadLetterQueues, which each scrape of the metrics calls for every queue.
const maxSearchSteps = 1000

// DeadLetterQueues returns the topics in which the dead letters of a queue come to rest behind its
// dead-letter exchange, sorted. Some may not exist. q may be nil. role returns a topic's value of
// queueing.ConfigRole.
func (t Topology) DeadLetterQueues(q *Queue, role func(topic string) string) (topics []string) {
	name, _, ok := q.DeadLetterExchange()
	exchange := t.Exchange(name)
	if !ok || exchange == nil {
		return nil
	}
	r := router{topology: t, keys: t.deadLetterKeys(q), steps: maxSteps - maxSearchSteps}
	route, _ := r.route(exchange) // it is empty after too many steps
	for _, queue := range route.Queues {
		switch topic := name.Sibling(queue).Topic(); {
		case queue == q.Name.Name || role(topic) == queueing.RoleWork:
		case role(topic) == queueing.RoleDeadLetters || r.keepsDeadLetters(topic, q):
			topics = append(topics, topic)
		}
	}
	slices.Sort(topics)
	return topics
}

// keepsDeadLetters tells a dead-letter queue from a retry queue, and from a work queue behind a delay
// queue: nothing else fills it, and nothing empties it.
func (r *router) keepsDeadLetters(topic string, source *Queue) bool {
	q := r.topology.Queue(topic)
	retries := q.passesOn(source) && q.hasTTL()
	return !retries && !r.topology.InUse(topic) && !r.hasOtherBindings(topic, source)
}

func (q *Queue) hasTTL() bool {
	_, ok := q.limit(ArgMessageTTL)
	return ok
}

// deadLetterKeys returns the routing keys that the dead letters of a queue can have; nil: any.
func (t Topology) deadLetterKeys(q *Queue) []string {
	if _, routingKey, _ := q.DeadLetterExchange(); routingKey != nil {
		return []string{*routingKey}
	}
	keys := []string{q.Name.Name}
	for b := range t.BindingsTo(q.Name.Topic()) {
		source := t.Exchange(b.Source)
		if source == nil {
			continue
		}
		if kind := source.routesAs(); kind != Direct && (kind != Topic || strings.ContainsAny(b.Key, "*#")) {
			return nil
		}
		keys = append(keys, b.Key)
	}
	return keys
}

// passesOn says whether a queue has another dead-letter route than its source. A policy for all queues
// gives both the same one. q may be nil.
func (q *Queue) passesOn(source *Queue) bool {
	exchange, key, ok := q.DeadLetterExchange()
	earlier, earlierKey, _ := source.DeadLetterExchange()
	return ok && (exchange != earlier || (key == nil) != (earlierKey == nil) || key != nil && *key != *earlierKey)
}

// hasOtherBindings says whether a queue is bound to an exchange outside the route from a source.
func (r *router) hasOtherBindings(topic string, source *Queue) bool {
	first, _, _ := source.DeadLetterExchange()
	for b := range r.topology.BindingsTo(topic) {
		if _, visited := r.visited[b.Source.Name]; !visited && b.Source != first {
			return true
		}
	}
	return false
}
