package queueing

import "time"

// Grace is the least time to live of a message that arrives while a consumer is idle. Consumers
// poll, so with less they would miss messages between two fetches.
const Grace = 50 * time.Millisecond

// Rules are the settings of a queue that apply to each of its groups. The zero value has none.
type Rules struct {
	Enabled     bool  // the topic is a queue, and all brokers know these rules
	TTL         int64 // in ms; negative: none
	MaxMessages int64 // negative: no limit
	MaxBytes    int64 // negative: no limit
	Overflow    string
	MaxPriority uint8 // 0: priorities are high, normal and low
}

// Limited says whether the queue has a limit of length.
func (r Rules) Limited() bool { return r.Enabled && (r.MaxMessages >= 0 || r.MaxBytes >= 0) }

// Rejects says whether the queue refuses messages when it is full.
func (r Rules) Rejects() bool { return r.Limited() && r.Overflow != DropHead }

// Exceeded says whether so many waiting messages, or bytes of their values, are beyond a limit.
func (r Rules) Exceeded(messages, bytes int64) bool {
	return r.MaxMessages >= 0 && messages > r.MaxMessages || r.MaxBytes >= 0 && bytes > r.MaxBytes
}

// Refusal names a record that a queue has no room for.
type Refusal struct {
	Index  int32    // in its batch
	Groups []string // the full groups
}
