package sqs

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/queue"
	"balsa/protocol/rules/bounds"
	"balsa/protocol/rules/queueing"
	"balsa/server/sqs/wire"
)

// receiveMessage returns up to 10 messages, as soon as there is one. An empty result is no error.
func (c *call) receiveMessage(ctx context.Context, r *wire.ReceiveMessageRequest) (any, error) {
	name := queueName(r.QueueUrl)
	t, ok := c.topic(ctx, name)
	if !ok {
		return nil, noQueue(name)
	}
	most, wait, visibility := 1, t.extras.number(attrWait), -1
	if t.hidesNothing {
		visibility = 0
	}
	for _, n := range []struct {
		name        string
		given       *int
		least, most int
		value       *int
	}{
		{"MaxNumberOfMessages", r.MaxNumberOfMessages, 1, maxBatch, &most},
		{"WaitTimeSeconds", r.WaitTimeSeconds, 0, numbers[attrWait].most, &wait},
		{attrVisibility, r.VisibilityTimeout, 0, maxVisibility, &visibility},
	} {
		if n.given == nil {
			continue
		}
		if *n.given < n.least || *n.given > n.most {
			return nil, wire.InvalidParameterValue.With("Value %d for parameter %s is invalid. Reason: Must be >= %d and <= %d, if provided.", *n.given, n.name, n.least, n.most)
		}
		*n.value = *n.given
	}
	options := queue.ReceiveOptions{Max: most, Wait: time.Duration(wait) * time.Second, OverLimit: !t.fifo}
	if t.fifo {
		options.KeyLimit = most
	}
	switch {
	case visibility > 0:
		options.Visibility = time.Duration(visibility) * time.Second
	case visibility == 0:
		options.Visibility = time.Second // until the messages are released below
	}
	messages, err := c.receive(ctx, name, options)
	if errors.Is(err, kerr.PolicyViolation) {
		return nil, wire.OverLimit.With("%s Delete messages, or raise --max-in-flight of the queue.", wire.OverLimit.Message)
	}
	if err != nil {
		return nil, err
	}
	if visibility == 0 && len(messages) > 0 {
		c.queues.Settle(ctx, queue.Unlock, 0, receiptsOf(messages)...) // if it fails, their locks end soon
	}
	result := &wire.ReceiveMessageResult{}
	for i := range messages {
		result.Messages = append(result.Messages, c.messageOf(ctx, &messages[i], r))
	}
	return result, nil
}

func receiptsOf(messages []queue.Message) []queue.Receipt {
	receipts := make([]queue.Receipt, len(messages))
	for i := range messages {
		receipts[i] = messages[i].Receipt
	}
	return receipts
}

// receive waits for messages. The wait ends when the node stops, or when the access key ends.
func (c *call) receive(ctx context.Context, name string, o queue.ReceiveOptions) ([]queue.Message, error) {
	if o.Wait > 0 {
		user := bounds.Caller(c.caller.Principal)
		limit := c.config.Limits.Waiting
		if c.config.MaxConnections != nil {
			limit = min(limit, c.config.MaxConnections())
		}
		c.waiting.SetLimit(int64(limit))
		if err := c.waiting.Take(user, 1); err != nil {
			return nil, wire.RequestThrottled.With("%v", err)
		}
		defer c.waiting.Add(user, -1)
	}
	if c.config.Receiving != nil {
		c.config.Receiving(c.caller, name, o.Wait)
	}
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.stopping, cancel)()
	defer context.AfterFunc(c.lasts, cancel)()
	messages, err := c.queues.Receive(waiting, name, o)
	if ended := c.checkKey(); ended != nil {
		if len(messages) > 0 { // they came at the same moment
			c.queues.Settle(ctx, queue.Return, 0, receiptsOf(messages)...) // if it fails, their locks end
		}
		return nil, ended
	}
	if err != nil && c.stopping.Err() != nil && errors.Is(err, context.Canceled) {
		return nil, nil
	}
	return messages, err
}

// messageOf returns a received message with the attributes that the client wants.
func (c *call) messageOf(ctx context.Context, m *queue.Message, r *wire.ReceiveMessageRequest) wire.Message {
	origin := c.originOf(ctx, m)
	body, encoded := bodyOf(m.Record)
	answer := wire.Message{
		MessageId: messageID(origin.Topic, origin.Partition, origin.Offset), ReceiptHandle: m.Receipt.String(), Body: body, MD5OfBody: wire.MD5OfBody(body),
		MessageAttributes: attributesOf(m.Record, r.MessageAttributeNames),
	}
	if encoded {
		answer.MessageAttributes[encodingAttribute] = wire.MessageAttributeValue{DataType: "String", StringValue: "base64"}
	}
	if len(answer.MessageAttributes) == 0 {
		answer.MessageAttributes = nil // clients would see an empty map
	}
	answer.MD5OfMessageAttributes = wire.MD5OfAttributes(answer.MessageAttributes)
	wanted := slices.Concat(r.AttributeNames, r.MessageSystemAttributeNames)
	answer.Attributes = c.systemAttributes(m, origin.Sent)
	if !slices.Contains(wanted, attrAll) {
		maps.DeleteFunc(answer.Attributes, func(name, _ string) bool { return !slices.Contains(wanted, name) })
	}
	return answer
}

// originOf returns where and when a message was first stored. As in SQS, a dead letter keeps the id
// of its message, and outside FIFO queues also its time.
func (c *call) originOf(ctx context.Context, m *queue.Message) queueing.Origin {
	own := queueing.Origin{
		Topic: queueing.NameID(m.Topic), Partition: m.Partition, Offset: m.Offset, Sent: m.Timestamp.UnixMilli(),
	}
	if from, ok := c.anyTopic(ctx, m.Topic); ok {
		own.Topic = from.id
	}
	first, ok := queueing.OriginIn(m.Headers, func(h kgo.RecordHeader) (string, []byte) { return h.Key, h.Value })
	if !ok {
		return own
	}
	if IsFifo(m.Topic) {
		first.Sent = own.Sent
	}
	return first
}

// systemAttributes returns all of a message's system attributes, such as SentTimestamp.
func (c *call) systemAttributes(m *queue.Message, sent int64) map[string]string {
	attributes := map[string]string{
		"SentTimestamp":           strconv.FormatInt(sent, 10),
		"SenderId":                account, // records do not name their senders
		"ApproximateReceiveCount": strconv.Itoa(m.Deliveries),
	}
	first := m.FirstReceived
	switch {
	case m.Deliveries == 1:
		first = c.now()
	case !first.IsZero() && first.Before(m.Timestamp):
		first = m.Timestamp // first has whole seconds only
	}
	if !first.IsZero() {
		attributes["ApproximateFirstReceiveTimestamp"] = strconv.FormatInt(first.UnixMilli(), 10)
	}
	if key := string(m.Key); key != "" && wire.IsText(key) {
		attributes["MessageGroupId"] = key
	}
	if IsFifo(m.Topic) {
		fifoAttributes(attributes, m)
	}
	for _, h := range m.Headers {
		if h.Key == queueing.SQSTraceHeader && wire.IsText(string(h.Value)) {
			attributes[traceAttribute] = string(h.Value)
		}
	}
	if letter := queue.ParseDeadLetter(m.Record); letter.Topic != "" {
		attributes["DeadLetterQueueSourceArn"] = arnPrefix + letter.Topic
	}
	return attributes
}
