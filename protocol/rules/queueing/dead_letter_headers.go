package queueing

// DeadLetterSuffix is appended to the name of a queue for its usual dead-letter topic.
const DeadLetterSuffix = ".dead"

// DeadLetterHeaderPrefix begins the names of all headers below.
const DeadLetterHeaderPrefix = "__dlq.errors."

// EarlierPrefix takes the place of DeadLetterHeaderPrefix in the headers that a record had before
// it became a dead letter. They are from its sender, or from an earlier time that it was given up.
const EarlierPrefix = "__dlq.earlier."

// The headers that a broker writes at the beginning of a dead letter (KIP-1191), in this order. The
// headers of the record follow them.
const (
	TopicHeader      = DeadLetterHeaderPrefix + "topic"
	PartitionHeader  = DeadLetterHeaderPrefix + "partition"
	OffsetHeader     = DeadLetterHeaderPrefix + "offset"
	GroupHeader      = DeadLetterHeaderPrefix + "group"
	DeliveriesHeader = DeadLetterHeaderPrefix + "delivery.count"
	ReasonHeader     = DeadLetterHeaderPrefix + "message"
	// WorkerErrorHeader has the last error that a worker has reported for the message, if there
	// is one. It is not in KIP-1191.
	WorkerErrorHeader = DeadLetterHeaderPrefix + "cause"
	// QueueHeader names the queue that a redrive sends the message to, in place of the topic. An
	// empty value means none. Most dead letters lack it. It is not in KIP-1191.
	QueueHeader = DeadLetterHeaderPrefix + "queue"
	// ExchangeHeader names the dead-letter exchange that has routed the dead letter, if one has. It is
	// not in KIP-1191, and follows TimeHeader.
	ExchangeHeader = DeadLetterHeaderPrefix + "exchange"
	// OriginHeader has the Origin of the message. It is not in KIP-1191.
	OriginHeader = DeadLetterHeaderPrefix + "origin"
	// TimeHeader says when the record was given up, in ms since 1970. It is not in KIP-1191.
	TimeHeader = DeadLetterHeaderPrefix + "timestamp"
)

// Marks that a broker puts before all other headers. They are not in KIP-1191.
const (
	// TruncatedHeader marks a dead letter without key and value, because its record was too large
	// for the dead-letter topic.
	TruncatedHeader = DeadLetterHeaderPrefix + "truncated"
	// KeylessHeader marks a dead letter whose record had no key. The broker has made one up, because
	// the dead-letter topic is compacted.
	KeylessHeader = DeadLetterHeaderPrefix + "keyless"
	// UnverifiedHeader marks a client's record that poses as a dead letter of a topic to which that
	// client may not write.
	UnverifiedHeader = DeadLetterHeaderPrefix + "unverified"
)

// ExpiredReason is the ReasonHeader of a message whose time to live or retention has ended.
const ExpiredReason = "expired"
