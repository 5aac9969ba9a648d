package amqpserver

import (
	"time"

	"balsa/internal/rules/queueing"
	"balsa/internal/rules/routing"
	"balsa/server/cluster"
	"balsa/server/internal/queuestate"
)

// pollPause is how long a worker of another protocol may rest between two requests, and still count as a
// consumer of an auto-delete queue.
const pollPause = 5 * time.Second

// sparePolledQueues changes the removals of consumers, so that no auto-delete queue goes while a worker of
// another protocol uses it. If its leaders do not tell, the queue goes as its client has declared.
func (s *Server) sparePolledQueues(ops []routing.Operation) {
	image := s.Machine.Image()
	if image.Feature(cluster.FeatureQueue) < queueing.SourcesLevel {
		return
	}
	var topics []*cluster.Topic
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
				topics = append(topics, image.TopicsByName[topic])
			}
		}
	}
	for i, q := range s.States.Ask(s.life, image, queuestate.Options{Use: true}, topics...) {
		if q.Known && q.Idle.Pollers < pollPause {
			for _, op := range removals[topics[i].Name] {
				op.Verb = routing.Leave
			}
		}
	}
}
