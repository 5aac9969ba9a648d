package metadata

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/rules/registering"
)

// maxTopicNameLen is Kafka's limit in bytes. It follows from the longest directory name, 255 bytes,
// because Kafka names a partition's directory after the topic.
const maxTopicNameLen = 249

// ValidateTopicName returns an error that wraps kerr.InvalidTopicException if a topic cannot have
// this name.
func ValidateTopicName(name string) error {
	if f := checkTopicName(name); f != nil {
		return f
	}
	return nil
}

// ReservedTopic says whether Kafka or balsa keeps internal state in a topic of this name.
func ReservedTopic(name string) bool {
	switch name {
	case OffsetsTopic, "__transaction_state", "__share_group_state", MetadataTopic, registering.Topic:
		return true
	default:
		return false
	}
}

func checkTopicName(name string) *failure {
	switch {
	case name == "":
		return failf(kerr.InvalidTopicException, "Topic name is invalid: the empty string is not allowed")
	case name == "." || name == "..":
		return failf(kerr.InvalidTopicException, "Topic name is invalid: '.' or '..' is not allowed")
	case len(name) > maxTopicNameLen:
		return failf(kerr.InvalidTopicException, "Topic name is invalid: the length of '%s' is longer than the max allowed length %d", name, maxTopicNameLen)
	}
	for i := range len(name) {
		if !legalInTopicName(name[i]) {
			return failf(kerr.InvalidTopicException,
				"Topic name is invalid: '%s' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'", name)
		}
	}
	return nil
}

func legalInTopicName(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '.' || c == '_' || c == '-'
}

// collisionKey is equal for names that differ only in '.' and '_'. Kafka does not allow both,
// because metrics cannot tell them apart.
func collisionKey(name string) string { return strings.ReplaceAll(name, ".", "_") }

// collisions finds topics by collisionKey. It visits all topics at the first name with one of the
// two characters, and keeps the result for the rest of the request.
type collisions struct {
	img   *Image
	byKey map[string]string
}

// find returns the existing topic that collides with name, or "".
func (c *collisions) find(name string) string {
	if !strings.ContainsAny(name, "._") {
		return ""
	}
	if c.byKey == nil {
		c.byKey = map[string]string{}
		for existing := range c.img.TopicsByName {
			if strings.ContainsAny(existing, "._") {
				c.byKey[collisionKey(existing)] = existing
			}
		}
	}
	return c.byKey[collisionKey(name)]
}

// add records a topic that this request creates.
func (c *collisions) add(name string) {
	if c.byKey != nil {
		c.byKey[collisionKey(name)] = name
	}
}
