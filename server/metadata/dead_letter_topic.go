package metadata

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/rules/queueing"
)

// checkDeadLetterTopic refuses a new dead-letter topic of a group if its name is reserved, or if
// its RedriveAllowPolicy excludes the group. A policy names queues. So a group without a queue of
// its name passes here, unless the policy allows no queue at all.
func (img *Image) checkDeadLetterTopic(group, topic string) *failure {
	if topic == "" || topic == img.GroupConfigs(group)[ConfigDeadLetterTopic] {
		return nil
	}
	if ReservedTopic(topic) {
		return failf(kerr.InvalidConfig, "%s cannot be %s: the name is reserved for an internal topic", ConfigDeadLetterTopic, topic)
	}
	t := img.Topic(topic)
	if t == nil {
		return nil
	}
	policy := queueing.AllowPolicyOf(t.Configs)
	if !policy.AllowsAny() || img.Topic(group) != nil && !policy.Allows(group) {
		return failf(kerr.InvalidConfig, "%s cannot be %s: its %s does not allow %s",
			ConfigDeadLetterTopic, topic, queueing.AllowAttribute, group)
	}
	return nil
}

// DeadLetterTopics returns the topics that hold the dead letters of a group: its dead-letter topic,
// or else the queues behind the dead-letter exchange of the queue with its name.
func (r *Resolver) DeadLetterTopics(img *Image, group string) []string {
	if topic := img.GroupConfigs(group)[ConfigDeadLetterTopic]; topic != "" {
		return []string{topic}
	}
	topics := img.Routing.DeadLetterQueues(img.Routing.Queue(group), func(topic string) string {
		if t := img.Topic(topic); t != nil {
			return t.Configs[queueing.ConfigRole]
		}
		return ""
	})
	return slices.DeleteFunc(topics, func(topic string) bool { return !r.IsQueue(img, topic) })
}

// DeadLetterSources returns the groups whose dead letters each topic holds.
func (r *Resolver) DeadLetterSources(img *Image) map[string][]string {
	groups := map[string][]string{}
	for group := range img.AllGroupConfigs() {
		for _, topic := range r.DeadLetterTopics(img, group) {
			groups[topic] = append(groups[topic], group)
		}
	}
	return groups
}
