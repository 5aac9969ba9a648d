package queue

import (
	"strconv"
	"time"

	"balsa/protocol/rules/queueing"
)

// Spec describes a queue to create. The brokers' defaults apply to fields that are zero. A queue
// whose name ends with .fifo is ordered, deduplicates by id, and has one partition by default.
type Spec struct {
	Name       string // of the queue and its topic
	Partitions int32
	Replicas   int16 // of each partition
	// Groups get every message; several make a fan-out queue. Default: one with the queue's name.
	Groups []string
	// Filter says which messages the groups get, as a filter policy in JSON: see package
	// balsa/protocol/rules/filter. Empty: all, or as it was set before.
	Filter        string
	Visibility    time.Duration // how long a received message is hidden from others
	MaxDeliveries int           // how often a message is delivered before it is given up
	MaxInFlight   int           // how many messages of a partition can be received and not acknowledged
	Ordered       bool          // messages with the same key are delivered in order, one at a time
	TTL           time.Duration // how long a message waits at most; 0: without limit
	Fair          bool          // the keys of waiting messages take turns
	// PerKey and Rate limit the messages of each key: see Limit.
	PerKey, Rate string
	// Deduplicate says which messages are stored only once within Window. DeduplicateID: messages
	// with the same DeduplicationID. DeduplicateContent: also messages with the same value. A
	// repeated message must go to the same partition, as Send does it if there is a key or an id.
	Deduplicate string
	Window      time.Duration
	// Unique takes the place of Window: a message is repeated until all groups have acknowledged it or
	// given it up. An empty Deduplicate then means DeduplicateID.
	Unique bool
	// DeadLetters is the topic for messages that are given up. Default: the topic that the groups
	// use already, or else Name with DeadLetterSuffix. A queue whose name ends with that suffix has
	// none.
	DeadLetters   string
	NoDeadLetters bool // messages that are given up are deleted
	// Configs are further configs of the queue's topic.
	Configs map[string]string
	// IfNotExists makes it a success that the queue exists. Missing groups are created. The others
	// get only the settings that the spec names. The topic stays as it is: see Differences.
	IfNotExists bool
	// GroupConfigs are further configs of each group. An empty value returns one to its default.
	GroupConfigs map[string]string
	// OnlyFinish, with IfNotExists, only finishes a creation that was interrupted or is under way. Groups
	// that have their configs keep them.
	OnlyFinish bool
}

// Values of Spec.Deduplicate.
const (
	DeduplicateID      = "id"
	DeduplicateContent = "content"
)

// DeadLetterSuffix is appended to the name of a queue for its dead-letter topic.
const DeadLetterSuffix = queueing.DeadLetterSuffix

// deduplication returns the configs of the topic for Deduplicate, Window and Unique.
func (s *Spec) deduplication() map[string]string {
	configs := map[string]string{}
	if s.Unique {
		configs[ConfigDeduplication], configs[ConfigUntil] = DeduplicateID, untilDone
	}
	if s.Deduplicate != "" {
		configs[ConfigDeduplication] = s.Deduplicate
	}
	if s.Window > 0 {
		configs[ConfigWindow] = strconv.FormatInt(s.Window.Milliseconds(), 10)
	}
	return configs
}
