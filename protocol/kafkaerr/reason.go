package kafkaerr

import (
	"errors"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/tagged"
)

// Reason tells refusals apart that share an error code, so that no program depends on the wording of a
// message. A broker marks its error, and a reader tests it with errors.Is. In between, the reason travels
// as tagged.ReasonCode where a response has that field, and otherwise as its frozen text (frozen.go).
// The numbers are sent to other programs, so they never change.
type Reason uint8

// The reasons.
const (
	NoReason        Reason = iota
	DiskFull               // this attempt has stored nothing; after other storage errors nobody knows
	QueueFull              // a queue is at its length limit
	AtLimit                // a limit of package bounds is reached
	ReceiptSpent           // the message was released with this receipt
	MessageInFlight        // a worker holds the message that should be cancelled or promoted
	MessageDone            // that message is finished or cancelled
	NoMessage              // there is none at that offset
	NoArchive              // a topic cannot be tiered
	TooFewBrokers          // for the replication factor
	InExclusiveUse         // an exclusive AMQP consumer excludes another one
	NotEncrypted           // a node's peer port needs TLS
	IsMirror               // the topic is a mirror, which takes no ordinary writes
)

// kafkaCodes has the error with which Kafka's protocol carries each reason.
var kafkaCodes = map[Reason]*kerr.Error{
	DiskFull:        kerr.KafkaStorageError,
	QueueFull:       kerr.PolicyViolation,
	AtLimit:         kerr.PolicyViolation,
	IsMirror:        kerr.PolicyViolation,
	ReceiptSpent:    kerr.InvalidRecordState,
	MessageInFlight: kerr.InvalidRecordState,
	MessageDone:     kerr.InvalidRecordState,
	NoMessage:       kerr.InvalidRecordState,
	NoArchive:       kerr.InvalidConfig,
	TooFewBrokers:   kerr.InvalidReplicationFactor,
}

// Error makes a Reason a target of errors.Is. It is no text for people.
func (r Reason) Error() string { return "reason " + strconv.Itoa(int(r)) }

// reasonsOf returns the reasons that a Kafka error code can have, in their order.
func reasonsOf(code int16) (all []Reason) {
	for r := range Reason(len(frozen)) {
		if known := kafkaCodes[r]; known != nil && known.Code == code {
			all = append(all, r)
		}
	}
	return all
}

// Mark returns err with this reason. Its message is that of Text.
func (r Reason) Mark(err error) error { return &marked{err, r} }

// ReasonOf returns the reason with which an error is marked, or NoReason.
func ReasonOf(err error) Reason {
	if m, ok := errors.AsType[*marked](err); ok {
		return m.reason
	}
	return NoReason
}

type marked struct {
	err    error
	reason Reason
}

func (m *marked) Error() string        { return m.reason.Text(m.err.Error()) }
func (m *marked) Unwrap() error        { return m.err }
func (m *marked) Is(target error) bool { return target == m.reason }

// SetReason adds the reason of err to a response with this code, if the code can have one. It also sends
// NoReason, so that the reader does not search the message.
func SetReason(tags *kmsg.Tags, code int16, err error) {
	if err != nil && len(reasonsOf(code)) > 0 {
		tags.Set(tagged.ReasonCode, []byte{byte(ReasonOf(err))})
	}
}

// FromTagged is FromCode for a response that may have tagged.ReasonCode.
func FromTagged(code int16, message *string, tags *kmsg.Tags) error {
	if code == 0 {
		return nil
	}
	sent := protocol.BytesTag(tags, tagged.ReasonCode)
	if len(sent) != 1 {
		return FromCode(code, message)
	}
	err := explainedCode(code, message)
	if r := Reason(sent[0]); slices.Contains(reasonsOf(code), r) { // a later release may know more
		return r.Mark(err)
	}
	return err
}
