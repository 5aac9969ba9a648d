package routing

import (
	"regexp"
	"slices"
	"strings"
)

// maxSearchSteps bounds DeadLetterQueues, which each scrape of the metrics calls for every queue.
const maxSearchSteps = 1000

// DeadLetterQueues returns the topics in which the dead letters of a queue come to rest behind its
// dead-letter exchange, sorted. Some may not exist. q may be nil.
func (t Topology) DeadLetterQueues(q *Queue) (topics []string) {
	name, _, ok := q.DeadLetterExchange()
	exchange := t.Exchange(name)
	if !ok || exchange == nil {
		return nil
	}
	r := router{topology: t, keys: t.deadLetterKeys(q), steps: maxSteps - maxSearchSteps}
	route, _ := r.route(exchange) // it is empty after too many steps
	for _, queue := range route.Queues {
		if to := name.Sibling(queue); to != q.Name && r.keepsDeadLetters(to, q) {
			topics = append(topics, to.Topic())
		}
	}
	slices.Sort(topics)
	return topics
}

// deadLetterName matches the usual names of dead-letter queues.
var deadLetterName = regexp.MustCompile(`(?i)dead|dlq|dlx|error|expire|fail|park|poison|reject`)

// keepsDeadLetters tells a dead-letter queue from a retry queue, and from a work queue behind a delay
// queue. AMQP declares all three alike, so where the topology leaves a doubt, the name decides.
func (r *router) keepsDeadLetters(name Name, source *Queue) bool {
	t, topic := r.topology, name.Topic()
	passesOn, consumed := t.Queue(topic).passesOn(source), t.InUse(topic)
	delays := source.hasTTL() && !t.InUse(source.Name.Topic())
	if passesOn && t.Queue(topic).hasTTL() || delays && consumed {
		return false
	}
	doubtful := passesOn || delays || consumed || r.hasOtherBindings(topic, source)
	return !doubtful || deadLetterName.MatchString(name.Name)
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
