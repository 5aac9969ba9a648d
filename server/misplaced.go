package server

import (
	"balsa/internal/keylimit"
	"balsa/protocol"
)

// misplaced adds up the messages that producers have sent to the wrong partitions on this node, by
// topic. It includes partitions that the node no longer leads.
func (s *Server) misplaced() map[string]keylimit.Misplaced {
	topics := map[string]keylimit.Misplaced{}
	for _, p := range s.manager.Partitions() {
		if found := p.Misplaced(); found != nil {
			sum := topics[p.Topic]
			sum.Add(*found)
			topics[p.Topic] = sum
		}
	}
	return topics
}

// maxMisplacedTopics bounds the topics that the health of a node names.
const maxMisplacedTopics = 100

// queueHealth returns nil if the queues have no problem.
func (s *Server) queueHealth() *protocol.QueueHealth {
	h := &protocol.QueueHealth{Misplaced: map[string]protocol.Misplaced{}}
	for topic, m := range s.misplaced() {
		if len(h.Misplaced) < maxMisplacedTopics {
			h.Misplaced[topic] = protocol.Misplaced(m)
		}
	}
	if len(h.Misplaced) == 0 {
		return nil
	}
	return h
}
