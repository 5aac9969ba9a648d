package keylimit

import "time"

// Misplaced counts messages that their producers sent to another partition than balsa's senders
// would. Limits, order and deduplication hold within a partition, so they may miss such messages.
type Misplaced struct {
	Keys    int64     `json:"keys,omitzero"`    // messages whose key belongs to another partition
	IDs     int64     `json:"ids,omitzero"`     // messages without a key whose duplicates do
	Keyless int64     `json:"keyless,omitzero"` // messages without a key that escape a limit
	Last    time.Time `json:"last"`
	Client  string    `json:"client,omitempty"` // the client id that sent the last one
}

// Add adds the messages of other.
func (m *Misplaced) Add(other Misplaced) {
	m.Keys, m.IDs, m.Keyless = m.Keys+other.Keys, m.IDs+other.IDs, m.Keyless+other.Keyless
	if !other.Last.Before(m.Last) {
		m.Last, m.Client = other.Last, other.Client
	}
}

// Total returns the sum of the counts.
func (m *Misplaced) Total() int64 { return m.Keys + m.IDs + m.Keyless }

// Finding is one kind of misplaced messages, in words for people.
type Finding struct {
	Messages     int64
	What         string // follows the number of messages
	Risk, Remedy string
}

// Findings returns the kinds that m has.
func (m *Misplaced) Findings() (found []Finding) {
	for _, f := range []Finding{{
		m.Keys, "with a key that murmur2 puts into another partition",
		"limits, order and deduplication miss a key that is in two partitions; " +
			"that is harmless only if all producers hash alike",
		"set partitioner=murmur2_random in librdkafka, kcat and confluent-kafka, " +
			"Murmur2Balancer in kafka-go, and NewMurmur2Partitioner in sarama",
	}, {
		m.IDs, "without a key in a partition that may not have their duplicates",
		"a duplicate in another partition is stored again",
		"send the deduplication id as the key",
	}, {
		m.Keyless, "without a key outside partition 0",
		"each partition applies the limit by itself, so the queue as a whole can exceed it",
		"give all these messages the same key",
	}} {
		if f.Messages > 0 {
			found = append(found, f)
		}
	}
	return found
}

// LimitsKeyless says whether the configs of a group limit the messages without a key.
func LimitsKeyless(configs map[string]string) bool {
	return with(Limit{InFlight: Unlimited}, configs, "") != Limit{InFlight: Unlimited}
}

// HasLimits says whether the configs of a group limit any key. It costs less than Read.
func HasLimits(configs map[string]string) bool {
	for name := range configs {
		if _, ok := KeyOf(name); ok {
			return true
		}
	}
	return LimitsKeyless(configs)
}

// GrowthRisk says what added partitions mean for a queue.
const GrowthRisk = "keys and ids move to other partitions, and their earlier messages stay; " +
	"until those are done, a key can exceed its limits and lose its order, and a duplicate can be stored"
