package status

import (
	"balsa/protocol"
	"balsa/protocol/rules/keylimit"
	"balsa/server/monitor/observe"
)

// misplaced adds up the messages that producers have sent to the wrong partitions on this node, by
// topic. It includes partitions that the node no longer leads.
func (n *Node) misplaced() map[string]keylimit.Misplaced {
	topics := map[string]keylimit.Misplaced{}
	for p := range observe.All(n.config.Replicas) {
		if found := p.Misplaced(); found != nil {
			sum := topics[p.Topic]
			sum.Add(*found)
			topics[p.Topic] = sum
		}
	}
	return topics
}

// maxNamedTopics bounds the topics that the health of a node names.
const maxNamedTopics = 100

// queueHealth returns nil if the queues have no problem.
func (n *Node) queueHealth() *protocol.QueueHealth {
	h := &protocol.QueueHealth{Misplaced: map[string]protocol.Misplaced{}, Full: n.fullQueues()}
	for topic, m := range n.misplaced() {
		if len(h.Misplaced) < maxNamedTopics {
			h.Misplaced[topic] = protocol.Misplaced(m)
		}
	}
	if len(h.Misplaced)+len(h.Full) == 0 {
		return nil
	}
	return h
}

// fullQueues returns the overflow modes of the queues of which this node leads a full partition.
func (n *Node) fullQueues() map[string]string {
	full := map[string]string{}
	for p := range observe.Queues(n.config.Replicas) {
		if overflow := p.Overflow(); overflow != "" && len(full) < maxNamedTopics {
			full[p.Topic] = overflow
		}
	}
	return full
}
