package sqs

import (
	"encoding/base64"
	"encoding/json/v2"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/jsonform"
	"balsa/protocol/queue"
	"balsa/protocol/rules/priority"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/rules/schedule"
	"balsa/server/sqs/wire"
)

// traceAttribute is the only system attribute that clients can send.
const traceAttribute = "AWSTraceHeader"

// reserved are the beginnings of header names that are not message attributes.
func reserved() []string { return []string{"balsa.", "sqs.", "__dlq."} }

// isReserved says whether a header is no message attribute.
func isReserved(header string) bool {
	return header != priority.Header && !schedule.IsOrigin(header) &&
		slices.ContainsFunc(reserved(), func(prefix string) bool { return strings.HasPrefix(header, prefix) })
}

// encodingAttribute is a message attribute of messages whose value is not text, as Kafka's clients
// can send them. Their body is in base64.
const encodingAttribute = "balsa.encoding"

// outgoing is a message to send, of SendMessage or SendMessageBatch.
type outgoing = wire.SendMessageBatchRequestEntry

// recordOf makes the record of a message.
func recordOf(m *outgoing, t topic, now time.Time) (*kgo.Record, *wire.Error) {
	size, refused := checkMessage(m)
	if refused != nil {
		return nil, refused
	}
	if limit := t.extras.number(attrMaxSize); size > limit {
		return nil, wire.InvalidParameterValue.With("One or more parameters are invalid. Reason: Message must be shorter than %d bytes.", limit)
	}
	delayed, refused := t.checkJobAttributes(m, now)
	if refused != nil {
		return nil, refused
	}
	record := &kgo.Record{Value: []byte(m.MessageBody), Timestamp: now}
	if m.MessageGroupId != "" {
		record.Key = []byte(m.MessageGroupId)
	}
	types := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(m.MessageAttributes)) {
		a := m.MessageAttributes[name]
		value := []byte(a.StringValue)
		if a.IsBinary() {
			value = a.BinaryValue
		}
		if a.DataType != "String" && !isTiming(name) {
			types[name] = a.DataType
		}
		record.Headers = append(record.Headers, kgo.RecordHeader{Key: name, Value: value})
	}
	if len(types) > 0 {
		text, _ := json.Marshal(types, jsonform.Stable) // strings cannot fail
		record.Headers = append(record.Headers, kgo.RecordHeader{Key: queueing.SQSTypesHeader, Value: text})
	}
	if trace, ok := m.MessageSystemAttributes[traceAttribute]; ok {
		record.Headers = append(record.Headers, kgo.RecordHeader{
			Key: queueing.SQSTraceHeader, Value: []byte(trace.StringValue),
		})
	}
	if t.fifo || t.content || m.MessageDeduplicationId != "" {
		record.Headers = append(record.Headers, t.deduplicationID(m))
	}
	if delayed || m.DelaySeconds == nil || t.fifo { // FIFO: a delay of 0 means that of the queue
		return record, nil
	}
	delay, limits := *m.DelaySeconds, numbers[attrDelay]
	if delay < limits.least || delay > limits.most {
		return nil, wire.InvalidParameterValue.With("Value %d for parameter DelaySeconds is invalid. Reason: DelaySeconds must be >= %d and <= %d.", delay, limits.least, limits.most)
	}
	if delay > 0 || t.delays {
		record.Headers = append(record.Headers, queue.Delay(time.Duration(delay)*time.Second))
	}
	return record, nil
}

// checkMessage returns the size of a message as SQS counts it: body and attributes.
func checkMessage(m *outgoing) (size int, refused *wire.Error) {
	if refused := wire.CheckBody(m.MessageBody); refused != nil {
		return 0, refused
	}
	if refused := checkAttributes(m.MessageAttributes); refused != nil {
		return 0, refused
	}
	if refused := checkID("MessageGroupId", m.MessageGroupId); refused != nil {
		return 0, refused
	}
	if refused := checkID("MessageDeduplicationId", m.MessageDeduplicationId); refused != nil {
		return 0, refused
	}
	size = len(m.MessageBody)
	for name, a := range m.MessageAttributes {
		if isReserved(name) && !isTiming(name) {
			return 0, wire.InvalidParameterValue.With("Invalid message (user) attribute name '%s'. It can't start with %s.", name, strings.Join(reserved(), " or "))
		}
		size += len(name) + len(a.DataType) + len(a.StringValue) + len(a.BinaryValue)
	}
	for name, a := range m.MessageSystemAttributes {
		if name != traceAttribute || a.DataType != "String" {
			return 0, wire.InvalidParameterValue.With("Message (system) attribute '%.100s' is invalid: only %s of type String can be sent.", name, traceAttribute)
		}
	}
	return size, nil
}

// checkAttributes is wire.CheckAttributes, but the name and the tick of a schedule do not count for
// the limit of ten. So a worker can pass on a message with all attributes that it has received.
func checkAttributes(attributes map[string]wire.MessageAttributeValue) *wire.Error {
	own := attributes
	for _, name := range []string{schedule.NameHeader, schedule.TickHeader} {
		if a, ok := own[name]; ok {
			if refused := wire.CheckAttributes(map[string]wire.MessageAttributeValue{name: a}); refused != nil {
				return refused
			}
			own = maps.Clone(own)
			delete(own, name)
		}
	}
	return wire.CheckAttributes(own)
}

// messageLabel matches the ids that clients give to groups and messages.
var messageLabel = regexp.MustCompile(`^[!-~]{1,128}$`)

// checkID checks the id of a group or message. An empty one is none.
func checkID(parameter, id string) *wire.Error {
	if id == "" || messageLabel.MatchString(id) {
		return nil
	}
	return wire.InvalidParameterValue.With("Value %.200s for parameter %s is invalid. Reason: %[2]s can only include alphanumeric and punctuation characters. 1 to 128 in length.", id, parameter)
}

// bodyOf returns the body of a record, and whether it is in base64 because it is not text.
func bodyOf(record *kgo.Record) (body string, encoded bool) {
	if text := string(record.Value); wire.IsText(text) {
		return text, false
	}
	return base64.StdEncoding.EncodeToString(record.Value), true
}

// attributesOf returns the message attributes of a record that a client wants. wanted has names,
// beginnings such as foo.*, or All.
func attributesOf(record *kgo.Record, wanted []string) map[string]wire.MessageAttributeValue {
	types := map[string]string{}
	for _, h := range record.Headers {
		if h.Key == queueing.SQSTypesHeader {
			_ = json.Unmarshal(h.Value, &types, jsonform.Partial) // a header of others may have any value
		}
	}
	attributes := map[string]wire.MessageAttributeValue{}
	for _, h := range record.Headers {
		if isReserved(h.Key) || !isWanted(h.Key, wanted) {
			continue
		}
		a := wire.MessageAttributeValue{DataType: types[h.Key], StringValue: string(h.Value)}
		if a.DataType == "" {
			a.DataType = "String"
		}
		if !a.IsBinary() && !wire.IsText(a.StringValue) {
			a.DataType = "Binary"
		}
		if a.IsBinary() {
			a.StringValue, a.BinaryValue = "", h.Value
		}
		attributes[h.Key] = a
	}
	return attributes
}

func isWanted(name string, wanted []string) bool {
	return slices.ContainsFunc(wanted, func(w string) bool {
		prefix, isPrefix := strings.CutSuffix(w, ".*")
		return w == attrAll || w == name || isPrefix && strings.HasPrefix(name, prefix)
	})
}
