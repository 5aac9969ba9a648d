package queueing

// The topic configs that limit the length of a queue. Only waiting messages count.
const (
	ConfigMaxMessages = "queue.max.messages"
	ConfigMaxBytes    = "queue.max.bytes" // of the messages' values
	ConfigOverflow    = "queue.overflow"
)

// The values of ConfigOverflow. They have RabbitMQ's names.
const (
	DropHead         = "drop-head"          // give up the oldest messages
	RejectPublish    = "reject-publish"     // refuse new messages
	RejectPublishDLX = "reject-publish-dlx" // refuse new messages, and dead-letter them
)

// OverflowReason is the ReasonHeader of a message that a full queue has given up or refused.
const OverflowReason = "queue is full"

// OnFull selects the answer of a queue that has no room for a part of a batch.
type OnFull uint8

const (
	// NameRefused is for a sender that sends the rest of the batch again. The error names the messages
	// that do not fit.
	NameRefused OnFull = iota
	// RefuseBatch is for Kafka's producers, which fail a whole batch. All its messages count as refused.
	RefuseBatch
	// LeaveRefused is NameRefused for a redrive, whose refused messages stay where they are. The queue
	// acts as with RejectPublish: it writes no dead letters, and drops no older messages.
	LeaveRefused
)
