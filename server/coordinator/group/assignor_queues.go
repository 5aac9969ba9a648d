package group

import "slices"

// A group above one of these sizes divides the partitions of queues like those of other topics. Each
// member takes a share session at every leader, and the shard stores each pair of a member and a
// partition.
const (
	maxQueueMembers = 500
	maxQueuePairs   = 50_000
)

// assignShares is the assignor of share groups. Every member gets all partitions of its queues, so that
// no message waits for one busy worker while others are idle. assignSimple divides the other topics.
func assignShares(in simpleInput, isQueue func(topicID) bool) []assignment {
	queues, rest := assignment{}, simpleInput{members: in.members, partitions: assignment{}}
	for topic, partitions := range in.partitions {
		if isQueue(topic) {
			queues[topic] = partitions
		} else {
			rest.partitions[topic] = partitions
		}
	}
	if len(in.members) > maxQueueMembers || len(in.members)*queues.count() > maxQueuePairs {
		return assignSimple(in)
	}
	result := assignSimple(rest)
	for i, m := range in.members {
		for _, topic := range m.topics {
			if partitions := queues[topic]; len(partitions) > 0 {
				result[i][topic] = slices.Clone(partitions)
			}
		}
	}
	return result
}

// isQueue is Environment.IsQueue for the id of a topic.
func (env *Environment) isQueue(id topicID) bool {
	name, _, ok := env.Topics().ByID(id)
	return ok && env.IsQueue != nil && env.IsQueue(name)
}
