package metadata

import (
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/rules/keylimit"
)

// checkTopicConfigs checks the configs that are set for a topic, each by itself and all together.
func checkTopicConfigs(configs map[string]string) *failure {
	if f := checkEach(topicConfigs, kerr.InvalidConfig, "topic", configs); f != nil {
		return f
	}
	if policies := splitList(configs["cleanup.policy"]); slices.Contains(policies, "ack") && slices.Contains(policies, "compact") {
		return failf(kerr.InvalidConfig, "cleanup.policy cannot be both ack and compact: a queue's records go when they are acknowledged")
	}
	if f := checkQueueConfigs(configs); f != nil {
		return f
	}
	least, most := configs["min.compaction.lag.ms"], configs["max.compaction.lag.ms"]
	if least != "" && most != "" && mustNumber("min.compaction.lag.ms", least) > mustNumber("max.compaction.lag.ms", most) {
		return failf(kerr.InvalidConfig, "conflict topic config setting min.compaction.lag.ms (%s) > max.compaction.lag.ms (%s)", least, most)
	}
	return nil
}

// needsQueue says whether name is a config of queues, and configs are those of another topic. The
// policy must be among the topic's own configs, so that a change of the brokers' default does not
// change what they mean.
func needsQueue(name string, configs map[string]string) bool {
	return strings.HasPrefix(name, "queue.") && !slices.Contains(splitList(configs["cleanup.policy"]), "ack")
}

// dropQueueDefaults removes the configs of queues from those of another topic, if they have their
// defaults. DescribeConfigs lists them for every topic, and tools write that list back.
func dropQueueDefaults(configs map[string]string) {
	for name, value := range configs {
		if d := topicConfigs.find(name); d != nil && needsQueue(name, configs) && strings.TrimSpace(value) == d.Default {
			delete(configs, name)
		}
	}
}

// checkQueueConfigs refuses the configs of queues for other topics.
func checkQueueConfigs(configs map[string]string) *failure {
	for _, name := range sortedKeys(configs) {
		if needsQueue(name, configs) {
			return failf(kerr.InvalidConfig, "%s is a config of queues: the topic needs cleanup.policy=ack", name)
		}
	}
	return nil
}

// checkBrokerConfigs checks the dynamic configs of a broker.
func checkBrokerConfigs(configs map[string]string) *failure {
	for _, name := range sortedKeys(configs) {
		if f := checkDynamic(name); f != nil {
			return f
		}
	}
	return checkEach(brokerConfigs, kerr.InvalidRequest, "broker", configs)
}

// checkDynamic refuses broker configs that need a restart.
func checkDynamic(name string) *failure {
	if d := brokerConfigs.byName[name]; d != nil && !d.Dynamic {
		return failf(kerr.InvalidRequest, "Cannot update these configs dynamically: [%s]", name)
	}
	return nil
}

// checkGroupConfigs checks the configs of a group. before are those that it has.
func checkGroupConfigs(before, configs map[string]string) *failure {
	for _, name := range sortedKeys(configs) {
		topic, ok := strings.CutPrefix(name, ShareFilterPrefix)
		if !ok {
			topic, ok = strings.CutPrefix(name, keylimit.PausedPrefix)
		}
		if ok {
			if err := ValidateTopicName(topic); err != nil {
				return failf(kerr.InvalidConfig, "%s does not end with the name of a topic: %v", name, err)
			}
		}
	}
	if f := checkOverrides(configs); f != nil {
		return f
	}
	unchecked := maps.Clone(configs) // to compile all filters again would make each request costly
	maps.DeleteFunc(unchecked, func(name, value string) bool {
		return strings.HasPrefix(name, ShareFilterPrefix) && has(before, name, value)
	})
	return checkEach(groupConfigs, kerr.InvalidConfig, "group", unchecked)
}

// checkEach checks every config by itself, in the order of their names, so that the same request
// always gets the same error. invalid is the error code for an invalid value, which depends on the
// resource. An unknown name is always INVALID_CONFIG.
func checkEach(table *configTable, invalid *kerr.Error, what string, configs map[string]string) *failure {
	for _, name := range sortedKeys(configs) {
		d := table.find(name)
		if d == nil {
			return failf(kerr.InvalidConfig, "%v", table.unknown(what, name))
		}
		if err := d.Validate(configs[name]); err != nil {
			return failf(invalid, "%v", err)
		}
	}
	return nil
}
