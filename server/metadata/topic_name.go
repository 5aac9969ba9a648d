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

// dottedKey orders a name with a dot directly after its collisionKey. Several may have the same one,
// because AMQP allows both a.b_c and a_b.c.
func dottedKey(name string) string { return collisionKey(name) + " " + name }

// collision returns a topic of the image that collides with a name, or "".
func (img *Image) collision(name string) string {
	key := collisionKey(name)
	if img.Topic(key) != nil {
		return key
	}
	if next := img.topics.dotted.Ceiling(key + " "); collisionKey(next) == key {
		return next
	}
	return ""
}
