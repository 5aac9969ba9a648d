package cluster

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/rules/queueing"
)

// checkDeadLetterTopic refuses a new dead-letter topic of a group if its name is reserved, or if
// its RedriveAllowPolicy excludes the group. A policy names queues. So a group without a queue of
// its name passes here, unless the policy allows no queue at all.
func (img *Image) checkDeadLetterTopic(group, topic string) *failure {
	if topic == "" || topic == img.GroupConfigs[group][ConfigDeadLetterTopic] {
		return nil
	}
	if ReservedTopic(topic) {
		return failf(kerr.InvalidConfig, "%s cannot be %s: the name is reserved for an internal topic", ConfigDeadLetterTopic, topic)
	}
	t := img.TopicsByName[topic]
	if t == nil {
		return nil
	}
	policy := queueing.AllowPolicyOf(t.Configs)
	if !policy.AllowsAny() || img.TopicsByName[group] != nil && !policy.Allows(group) {
		return failf(kerr.InvalidConfig, "%s cannot be %s: its %s does not allow %s",
			ConfigDeadLetterTopic, topic, queueing.AllowAttribute, group)
	}
	return nil
}
