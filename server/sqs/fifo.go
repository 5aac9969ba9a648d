package sqs

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/queue"
	"balsa/protocol/rules/queueing"
	"balsa/server/sqs/wire"
)

// fifoSuffix ends the names of FIFO queues.
const fifoSuffix = queueing.FifoSuffix

// IsFifo says whether clients of SQS use a queue as a FIFO queue. As in SQS, its name decides.
func IsFifo(name string) bool { return queueing.IsFifo(name) }

// Names of the attributes that only FIFO queues have.
const (
	attrFifo         = "FifoQueue"
	attrContentBased = "ContentBasedDeduplication"
	attrScope        = "DeduplicationScope"
	attrThroughput   = "FifoThroughputLimit"
)

// scopeGroup is the value of attrScope with which messages of different groups never repeat each
// other.
const scopeGroup = "messageGroup"

// fifoChoices returns the values of attributes that balsa has no config for, the default first.
func fifoChoices() map[string][2]string {
	return map[string][2]string{attrScope: {"queue", scopeGroup}, attrThroughput: {"perQueue", "perMessageGroupId"}}
}

// setFifo sets an attribute that only FIFO queues have.
func (c *change) setFifo(name, value string) *wire.Error {
	if !c.fifo {
		return wire.InvalidAttributeName.With("Unknown Attribute %s.", name)
	}
	if choices, ok := fifoChoices()[name]; ok {
		if value != choices[0] && value != choices[1] {
			return wire.InvalidAttributeValue.With("%s %.100q: must be %s or %s", name, value, choices[0], choices[1])
		}
		c.attributes[name] = value
		return nil
	}
	yes, err := strconv.ParseBool(value)
	switch {
	case err != nil:
		return wire.InvalidAttributeValue.With("%s %.100q: must be true or false", name, value)
	case name == attrFifo && !yes:
		return wire.InvalidAttributeValue.With("Invalid value for the parameter FifoQueue. Reason: Modifying queue type is not supported.")
	case name == attrContentBased && yes:
		c.Topic[queue.ConfigDeduplication] = queue.DeduplicateContent
	case name == attrContentBased:
		c.Topic[queue.ConfigDeduplication] = queue.DeduplicateID
	}
	return nil
}

// checkThroughput refuses a change after which the queue has a pair of attributes that SQS forbids.
func (x *Extras) checkThroughput(c change) *wire.Error {
	changed := c.attributes[attrScope] != "" || c.attributes[attrThroughput] != ""
	if changed && x.attribute(attrThroughput) == "perMessageGroupId" && x.attribute(attrScope) != scopeGroup {
		return wire.InvalidAttributeValue.With("%s perMessageGroupId needs %s %s.", attrThroughput, attrScope, scopeGroup)
	}
	return nil
}

// worksAsFifo says whether a queue has the configs of a FIFO queue. Other programs can create one
// without them, whatever its name.
func worksAsFifo(s queue.Settings) bool {
	deduplicate := s.Topic[queue.ConfigDeduplication]
	return s.Group[queue.ConfigOrdering] == "key" && (deduplicate == queue.DeduplicateID || deduplicate == queue.DeduplicateContent)
}

// addFifo adds the attributes that only FIFO queues have.
func addFifo(attributes map[string]string, s queue.Settings, x Extras) {
	attributes[attrFifo] = strconv.FormatBool(worksAsFifo(s))
	attributes[attrContentBased] = strconv.FormatBool(s.Topic[queue.ConfigDeduplication] == queue.DeduplicateContent)
	for name := range fifoChoices() {
		attributes[name] = x.attribute(name)
	}
}

// checkKind refuses a message that is not for this kind of queue. As in SQS, its whole batch fails.
func (t *topic) checkKind(m *outgoing) *wire.Error {
	const reason = "is invalid. Reason: The request include parameter that is not valid for this queue type." // as SQS writes it
	switch {
	case !t.fifo && !t.deduplicates && m.MessageDeduplicationId != "":
		return wire.InvalidParameterValue.With("Value %.200s for parameter MessageDeduplicationId %s", m.MessageDeduplicationId, reason)
	case !t.fifo:
		return nil
	case m.DelaySeconds != nil && *m.DelaySeconds != 0:
		return wire.InvalidParameterValue.With("Value %d for parameter DelaySeconds %s", *m.DelaySeconds, reason)
	case m.MessageGroupId == "":
		return wire.InvalidParameterValue.With("The request must contain the parameter MessageGroupId.")
	case m.MessageDeduplicationId == "" && !t.content:
		return wire.InvalidParameterValue.With("The queue should either have ContentBasedDeduplication enabled or MessageDeduplicationId provided explicitly")
	}
	return nil
}

// deduplicationID returns the header by which the queue recognises a repeated message. With
// scopeGroup its value begins with the group and a space, which no id contains.
func (t *topic) deduplicationID(m *outgoing) kgo.RecordHeader {
	id := m.MessageDeduplicationId
	if id == "" {
		id = string(queueing.ContentID([]byte(m.MessageBody)))
	}
	if t.extras.attribute(attrScope) == scopeGroup {
		id = m.MessageGroupId + " " + id
	}
	return queue.DeduplicationID(id)
}

// fifoAttributes adds the system attributes that only messages of FIFO queues have.
func fifoAttributes(attributes map[string]string, m *queue.Message) {
	attributes["SequenceNumber"] = sequenceNumber(m.Offset)
	for _, h := range m.Headers {
		if id := string(h.Value); h.Key == queue.DeduplicationID("").Key && wire.IsText(id) {
			attributes["MessageDeduplicationId"] = strings.TrimPrefix(id, string(m.Key)+" ")
		}
	}
}

// sequenceNumber returns the place of a message in a FIFO queue, which has one partition.
func sequenceNumber(offset int64) string { return fmt.Sprintf("%020d", offset) }
