// Package registering has the rules of the built-in schema registry that the broker and its clients share.
// See docs/internals/adr/0052-registry.md.
package registering

import (
	"strings"

	"balsa/protocol/acl"
)

// Topic has the registry's log, in one partition. Only the registry writes to it, and nothing deletes from it.
const Topic = "__balsa_schemas"

// Principal is the registry itself, which has all rights. No client can log in with a principal of this type.
var Principal = acl.Principal{Type: "Broker", Name: "registry"}

// Configs returns the configs of Topic. They override each default of the brokers that could lose or refuse
// an entry. IsLog knows the topic by them, so they must never change.
func Configs() map[string]string {
	const never = "9223372036854775807"
	return map[string]string{
		"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1", "remote.storage.enable": "false",
		"flush.messages": "1", "min.insync.replicas": "1", "compression.type": "producer",
		"max.message.bytes": "8388608", "message.timestamp.type": "CreateTime",
		"message.timestamp.before.max.ms": never, "message.timestamp.after.max.ms": never,
		"segment.ms": never,
	}
}

// IsLog says whether a topic is the registry's. Stored metadata may have a user's topic with its name.
func IsLog(name string, configs map[string]string) bool {
	if name != Topic {
		return false
	}
	for config, value := range Configs() {
		if configs[config] != value {
			return false
		}
	}
	return true
}

// TopicOf returns the name of the topic whose ACLs apply to a subject. That topic need not exist.
func TopicOf(subject string) string {
	for _, suffix := range []string{"-key", "-value"} {
		if topic, ok := strings.CutSuffix(subject, suffix); ok && topic != "" {
			return topic
		}
	}
	return subject
}
