package metadata

import (
	"fmt"

	"balsa/raft"
)

// TopicPartition identifies a partition by its topic's id. A topic that was deleted and created
// again has another id. With CoordinatorTopic it identifies a coordinator shard.
type TopicPartition struct {
	Topic     TopicID
	Partition int32
}

// Group returns the Raft group of the partition.
func (tp TopicPartition) Group() raft.GroupID {
	return raft.GroupID{Topic: tp.Topic, Partition: tp.Partition}
}

// String returns the topic's id and the partition, for messages to people.
func (tp TopicPartition) String() string { return fmt.Sprintf("%s-%d", tp.Topic, tp.Partition) }
