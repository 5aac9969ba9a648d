// Package routing has the rules of RabbitMQ's model: exchanges, bindings, declared queues and their
// consumers, and the form of its messages as records. See docs/internals/adr/0036-amqp.md.
//
// A Topology is part of the cluster's metadata. State.Decide turns an Operation into Changes, the
// controller replicates them, and every node routes by its own copy (Topology.Route). Only Do and
// Describe do I/O. Only the match of a Policy reads a clock, for its time limit.
package routing

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
)

// DefaultVHost is the virtual host whose queues have the names of their topics.
const DefaultVHost = "/"

// ReservedPrefix begins the names that only the broker gives.
const ReservedPrefix = "amq."

// GeneratedPrefix begins the name of a queue that was declared without one.
const GeneratedPrefix = ReservedPrefix + "gen-"

// Name is the name of a queue or an exchange. Both strings may have any bytes.
type Name struct {
	VHost, Name string
	// Hashed says that the topics of the virtual host have a hash in their prefix. See State.Resolve.
	Hashed bool
}

const (
	vhostSeparator = "--"
	hashSeparator  = "---"
	maxTopicName   = 249
	hashBytes      = 8
	maxShownVHost  = 64 // in a hashed prefix
)

// Topic returns the topic of a queue. For an exchange, it is the topic name by which ACLs refer
// to it. Different names have different topics:
//
//	/         jobs      jobs
//	shop      jobs      shop--jobs
//	shop      ann@home  shop--ann_home---0774740e4702209a
//	shop--eu  jobs      __shop__eu.0f0b9d6afb0a2e72--jobs
func (n Name) Topic() string {
	topic, plain := n.Name, isPlain(n.Name)
	if n.VHost != DefaultVHost {
		topic = n.host() + vhostSeparator + n.Name
		plain = plain && (n.Hashed || isPlain(n.VHost)) && !strings.Contains(topic, hashSeparator)
	}
	if plain && len(topic) <= maxTopicName {
		return topic
	}
	topic = fold(topic)
	suffix := hashSeparator + hash(n.key(0))
	return topic[:min(len(topic), maxTopicName-len(suffix))] + suffix
}

// host returns the virtual host as it stands in a topic. A host without a hash never begins with two
// underscores, so it cannot imitate one with a hash.
func (n Name) host() string {
	if !n.Hashed {
		return n.VHost
	}
	shown := strings.ReplaceAll(fold(n.VHost), "-", "_")
	return "__" + shown[:min(len(shown), maxShownVHost)] + "." + hash([]byte(n.VHost))
}

func hash(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:hashBytes])
}

// fold replaces the characters that a topic's name cannot have.
func fold(name string) string {
	return strings.Map(func(r rune) rune {
		if isIllegal(r) {
			return '_'
		}
		return r
	}, name)
}

// TopicPrefix returns the beginning of all topics of the name's virtual host. It is empty for
// DefaultVHost.
func (n Name) TopicPrefix() string {
	topic := n.Sibling("").Topic()
	return topic[:len(topic)-len(hashSeparator)-2*hashBytes]
}

// IsDerived says whether a topic can belong to a queue with another name.
func IsDerived(topic string) bool { return strings.Contains(topic, vhostSeparator) }

// IsTopicName says whether a name has the length and the characters of a topic's.
func IsTopicName(name string) bool {
	return len(name) <= maxTopicName && !strings.ContainsFunc(name, isIllegal)
}

// isPlain says whether a name can stand in a topic's name as it is. Kafka's internal topics begin
// with two underscores.
func isPlain(name string) bool {
	return name != "" && name != "." && name != ".." && !strings.HasPrefix(name, "__") &&
		!strings.Contains(name, vhostSeparator) && !strings.ContainsFunc(name, isIllegal)
}

func isIllegal(r rune) bool {
	return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && r != '.' && r != '_' && r != '-'
}

// Sibling returns another name in the same virtual host.
func (n Name) Sibling(name string) Name { return Name{n.VHost, name, n.Hashed} }

// AsQueue describes a queue in an error.
func (n Name) AsQueue() string { return fmt.Sprintf("queue '%s' in vhost '%s'", n.Name, n.VHost) }

// AsExchange describes an exchange in an error.
func (n Name) AsExchange() string { return fmt.Sprintf("exchange '%s' in vhost '%s'", n.Name, n.VHost) }
