package kafkaerr

import (
	"slices"
	"strings"
)

// This file has the texts that released programs send or search for. Never change them. Clients and
// commands of all releases work with brokers of all releases, so the texts stay for good. The wording
// around them is free.

// frozen has the text by which a message shows its reason. Each comment names the released programs that
// search for it. Today's readers do too, if a response has no tagged.ReasonCode.
var frozen = [...]string{
	// Package queue of 0.4 and 0.5. Their commands and nodes also search for the second.
	DiskFull:  "delete topics, shorten their retention, or add space",
	QueueFull: "queue is full",
	// Package queue of 0.3 to 0.5.
	MessageInFlight: "is in flight",
	MessageDone:     "is done",
	NoMessage:       "there is no message",
	// Package queue and the commands of 0.5.
	ReceiptSpent: "was released with this receipt",
	// The commands of 0.3 to 0.5. Apache Kafka sends it too.
	NoArchive: "Tiered Storage functionality is disabled",
	// The commands of 0.5: `import rabbitmq` and `cluster recover`.
	TooFewBrokers: "target replication factor",
	NotEncrypted:  "the connection is not encrypted",
	// The nodes of 0.5: their front ends for SQS and for AMQP. The second must end the message.
	AtLimit:        "The limit on ",
	InExclusiveUse: "in exclusive use",
	// Clients that do not get the tagged field.
	IsMirror: "is a mirror",
}

// Text returns the message of a refusal: its wording, and then the frozen text if the wording lacks it.
func (r Reason) Text(wording string) string {
	if r.In(wording) {
		return wording
	}
	return wording + ": " + frozen[r]
}

// In says whether a message shows this reason.
func (r Reason) In(message string) bool { return strings.Contains(message, frozen[r]) }

// AwaitsMajority is the tagged.Unconfirmed of a starting node that hears no controller. Commands of 0.5
// compare the whole text.
const AwaitsMajority = "the node is starting, and waits for a majority of its cluster"

// These begin the documentation of a topic config without an effect. Commands of 0.4 and 0.5 search for them.
const (
	KeptForTools = "Kept for tools"
	HasNoEffect  = "Has no effect"
)

// WithoutEffect says whether the documentation of a topic config marks it as one without an effect.
func WithoutEffect(doc string) bool {
	return strings.HasPrefix(doc, KeptForTools) || strings.HasPrefix(doc, HasNoEffect)
}

// NamesConfig says whether the refusal of several configs is about this one. Kafka's response has no field
// for that, so each such message must name its config. Package queue searches for it since 0.2.
func NamesConfig(err error, name string) bool { return strings.Contains(err.Error(), name) }

// The remaining functions recognise a broker that is too old for a request.

// UnknownConfig says whether a broker does not know a config whose name has one of the prefixes. The text is
// Kafka's, and each broker sends it.
func UnknownConfig(err error, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool { return NamesConfig(err, "config name: "+p) })
}
