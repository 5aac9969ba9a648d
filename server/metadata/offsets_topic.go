package metadata

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/rules/registering"
)

// OffsetsTopic is the name of the coordinator shards for clients. In Kafka, the topic with this
// name stores what the shards store here. Clients can list, describe, reassign and read it. Its
// records come from package offsets.
const OffsetsTopic = "__consumer_offsets"

// MetadataTopic is the name of the cluster metadata in answers to DescribeQuorum. No topic may have
// it.
const MetadataTopic = "__cluster_metadata"

// OffsetsTopicID is the id of OffsetsTopic for clients, in every cluster. CoordinatorTopic cannot
// be used for that, because Kafka reserves that id.
var OffsetsTopicID = TopicID{0x6b, 0x1d, 0x0c, 0x52, 0x9e, 0xd7, 0x4a, 0x3f, 0x8c, 0x25, 0xf1, 0x60, 0x3b, 0xa9, 0x74, 0xe8}

// Internal reports whether clients may neither write to the topic nor change it. That is so for the
// coordinator shards.
func (t *Topic) Internal() bool { return t.ID == CoordinatorTopic }

// ClientID returns the topic's id for clients.
func (t *Topic) ClientID() TopicID {
	if t.Internal() {
		return OffsetsTopicID
	}
	return t.ID
}

// TopicByClientID returns the topic with an id that a client sent; nil if there is none.
func (img *Image) TopicByClientID(id TopicID) *Topic {
	switch id {
	case CoordinatorTopic:
		return nil
	case OffsetsTopicID:
		id = CoordinatorTopic
	}
	return img.TopicByID(id)
}

// offsetsTopicConfig returns the configs that Kafka sets when it creates the topic. Tools look at
// them. They do not describe how the shards keep their log.
func offsetsTopicConfig(name string) (value string, ok bool) {
	switch name {
	case "cleanup.policy":
		return "compact", true
	case "compression.type":
		return "producer", true
	case "segment.bytes":
		return "104857600", true // offsets.topic.segment.bytes
	}
	return "", false
}

// topicCheck returns the check for the configs of a topic. For the coordinator shards it accepts
// only the throttle configs that reassignment tools set on every topic, and values that do not
// change anything.
func topicCheck(t *Topic) func(map[string]string) *failure {
	if registering.IsLog(t.Name, t.Configs) {
		return checkRegistryConfigs
	}
	if !t.Internal() {
		return checkTopicConfigs
	}
	return func(configs map[string]string) *failure {
		for _, name := range sortedKeys(configs) {
			if isReplicaThrottle(name) {
				continue
			}
			if fixed, ok := offsetsTopicConfig(name); !ok || fixed != configs[name] {
				return failf(kerr.InvalidConfig, "%s of %s cannot be changed: the coordinators do not keep their state in a topic.", name, OffsetsTopic)
			}
		}
		return checkTopicConfigs(configs)
	}
}

func isReplicaThrottle(config string) bool {
	return config == "leader.replication.throttled.replicas" || config == "follower.replication.throttled.replicas"
}

// Protected says whether the broker keeps its own state in the topic: the coordinator shards, or the schema
// registry. Clients see such a topic as internal.
func (t *Topic) Protected() bool { return t.Internal() || registering.IsLog(t.Name, t.Configs) }

// internalTopic returns the error for changes of an internal topic.
func internalTopic(t *Topic) *failure {
	return failf(kerr.InvalidTopicException, "The topic %s is internal: it cannot be deleted, and its number of partitions is fixed.", t.Name)
}
