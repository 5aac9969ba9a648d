package kafkaerr

import (
	"slices"
	"strings"
)

// This file has the texts that programs search for, those of the last release too. Never change them. The
// wording around them is free.

// frozen has the text by which a message shows its reason. Readers search for it if a response has no
// tagged.ReasonCode, which only those to Produce and ShareAcknowledge have.
var frozen = [...]string{
	DiskFull:        "delete topics, shorten their retention, or add space",
	QueueFull:       "queue is full",
	MessageInFlight: "is in flight",
	MessageDone:     "is done",
	NoMessage:       "there is no message",
	ReceiptSpent:    "was released with this receipt",
	NoArchive:       "Tiered Storage functionality is disabled", // Apache Kafka sends it too
	TooFewBrokers:   "target replication factor",
	NotEncrypted:    "the connection is not encrypted",
	AtLimit:         "The limit on ",
	InExclusiveUse:  "in exclusive use",
	IsMirror:        "is a mirror",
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

// AwaitsMajority is the tagged.Unconfirmed of a starting node that hears no controller. Commands
// compare the whole text.
const AwaitsMajority = "the node is starting, and waits for a majority of its cluster"

// These begin the documentation of a topic config without an effect.
const (
	KeptForTools = "Kept for tools"
	HasNoEffect  = "Has no effect"
)

// WithoutEffect says whether the documentation of a topic config marks it as one without an effect.
func WithoutEffect(doc string) bool {
	return strings.HasPrefix(doc, KeptForTools) || strings.HasPrefix(doc, HasNoEffect)
}

// NamesConfig says whether the refusal of several configs is about this one. Kafka's response has no field
// for that, so each such message must name its config.
func NamesConfig(err error, name string) bool { return strings.Contains(err.Error(), name) }

// UnknownConfig says whether a broker does not know a config whose name has one of the prefixes. The text is
// Kafka's, and each broker sends it.
func UnknownConfig(err error, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool { return NamesConfig(err, "config name: "+p) })
}
