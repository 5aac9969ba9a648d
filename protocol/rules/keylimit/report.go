package keylimit

import (
	"encoding/json/v2"

	"balsa/internal/jsonform"
)

// Reason says why the messages of a key wait although they are due.
type Reason string

// The reasons. Metrics use them as labels.
const (
	ByInFlight Reason = "in_flight" // the key has as many messages in flight as it may
	ByRate     Reason = "rate"      // the key has had as many deliveries as its rate allows
	ByOrder    Reason = "order"     // an earlier message of the key is in flight or delayed
)

// Report says why messages of one partition wait for one group. It covers the messages that the
// partition's leader has indexed.
type Report struct {
	// Held counts the waiting messages whose key is held back.
	Held map[Reason]int64 `json:"held,omitempty"`
	// Keys has the keys with most of these messages, the largest first.
	Keys []HeldKey `json:"keys,omitempty"`
	// High and Low count the waiting messages with these priorities.
	High int64 `json:"high,omitzero"`
	Low  int64 `json:"low,omitzero"`
	// Full means that the index is at its limit: later messages wait until earlier ones are done.
	Full bool `json:"full,omitzero"`
	// Paused means that the leader knows of a pause of the group.
	Paused bool `json:"paused,omitzero"`
	// Reserved means that an exclusive or single active consumer of AMQP has the group to itself.
	Reserved bool `json:"reserved,omitzero"`
	// DueSince says since when the oldest message that is not done has been due, in ms since 1970.
	// It is -1 if none is due, and 0 if the broker does not tell.
	DueSince int64 `json:"due_since,omitzero"`
	// Misplaced is about the partition, for all its groups. It is nil if there are no such messages.
	Misplaced *Misplaced `json:"misplaced,omitzero"`
	// Overflow is the value of queue.overflow if the group is at the limit of length.
	Overflow string `json:"overflow,omitempty"`
}

// JSON returns the report as brokers send it.
func (r *Report) JSON() []byte {
	text, _ := json.Marshal(r, jsonform.Stable) // numbers and bytes cannot fail
	return text
}

// HeldKey is a key whose messages wait.
type HeldKey struct {
	Key      []byte `json:"key"` // nil: the messages without a key
	Reason   Reason `json:"reason"`
	Waiting  int64  `json:"waiting"`
	InFlight int    `json:"in_flight"`
	// MaxInFlight is set for ByInFlight, and Rate for ByRate.
	MaxInFlight int    `json:"max_in_flight,omitzero"`
	Rate        string `json:"rate,omitempty"`
	// Until is when the rate or the delay of the earlier message lets the next one go, in ms since
	// 1970. It is 0 if the key waits for a worker.
	Until int64 `json:"until,omitzero"`
}
