package amqp

import (
	"time"

	"balsa/protocol/rules/routing"
	"balsa/server/metadata"
	"balsa/server/stats/queuestate"
)

// pollPause is how long a worker of another protocol may rest between two requests, and still count as a
// consumer of an auto-delete queue.
const pollPause = 5 * time.Second

// sparePolledQueues changes the removals of consumers, so that an auto-delete queue goes at once only if
// its leaders know of no worker of another protocol. Otherwise it expires later: see expires.go.
func (s *Server) sparePolledQueues(ops []routing.Operation) {
	image := s.Machine.Image()
	var topics []*metadata.Topic
	removals := map[string][]*routing.Operation{}
	for i, op := range ops {
		c, isConsumer := op.Entry.(*routing.Consumer)
		if !isConsumer {
			continue
		}
		topic := c.Queue.Topic()
		q := image.Routing.Queue(topic)
		if q != nil && q.AutoDelete && !q.IsExclusive() && (op.Verb != routing.Lose || !q.Durable) {
			if removals[topic] = append(removals[topic], &ops[i]); len(removals[topic]) == 1 {
				topics = append(topics, image.Topic(topic))
			}
		}
	}
	for i, state := range s.States.Ask(s.life, image, queuestate.Options{Use: true}, topics...) {
		for _, op := range removals[topics[i].Name] {
			if spares(op.Verb, topics[i], state) {
				op.Verb = routing.Leave
			}
		}
	}
}

// spares says whether an auto-delete queue outlasts the removal of a consumer.
func spares(removal routing.Verb, t *metadata.Topic, state queuestate.Queue) bool {
	if state.Known {
		return state.Idle.Pollers < pollPause
	}
	// With Lose the queue is not durable. It ends with its only replica, so that its client can declare it anew.
	return removal != routing.Lose || len(t.Partitions[0].Replicas) > 1
}
