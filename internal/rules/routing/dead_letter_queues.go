package routing

import (
	"slices"
	"strings"
)

// DeadLetterQueues returns the topics in which the dead letters of a queue come to rest behind its
// dead-letter exchange, sorted. Some may not exist. q may be nil.
//
// Programs also use such exchanges for delays and retries. So two kinds of destinations do not count:
// a queue that passes its messages on, and a work queue behind a queue with a time to live.
func (t Topology) DeadLetterQueues(q *Queue) (topics []string) {
	name, _, ok := q.DeadLetterExchange()
	exchange := t.Exchange(name)
	if !ok || exchange == nil {
		return nil
	}
	r := router{topology: t, keys: t.deadLetterKeys(q)}
	route, _ := r.route(exchange) // a route that is too long takes no dead letters
	_, delays := q.limit(ArgMessageTTL)
	for _, queue := range route.Queues {
		topic := name.Sibling(queue).Topic()
		if queue != q.Name.Name && !t.Queue(topic).passesOn(q) && !(delays && r.isWorkQueue(topic, name)) {
			topics = append(topics, topic)
		}
	}
	slices.Sort(topics)
	return topics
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

// isWorkQueue says whether a queue has consumers, or is bound to an exchange outside a route.
func (r *router) isWorkQueue(topic string, first Name) bool {
	for b := range r.topology.BindingsTo(topic) {
		if _, visited := r.visited[b.Source.Name]; !visited && b.Source != first {
			return true
		}
	}
	return r.topology.InUse(topic)
}
