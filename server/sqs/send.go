package sqs

import (
	"context"
	"fmt"
	"regexp"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/server/sqs/wire"
)

func (c *call) sendMessage(ctx context.Context, r *wire.SendMessageRequest) (any, error) {
	name := queueName(r.QueueUrl)
	if IsFifo(name) && r.MessageGroupId == "" { // in a batch it is another error
		return nil, wire.MissingParameter.With("The request must contain the parameter MessageGroupId.")
	}
	sent, err := c.send(ctx, name, []outgoing{{
		MessageBody: r.MessageBody, DelaySeconds: r.DelaySeconds, MessageAttributes: r.MessageAttributes,
		MessageSystemAttributes: r.MessageSystemAttributes, MessageDeduplicationId: r.MessageDeduplicationId, MessageGroupId: r.MessageGroupId,
	}})
	if err != nil {
		return nil, err
	}
	if sent[0].refused != nil {
		return nil, sent[0].refused
	}
	e := sent[0].result
	return &wire.SendMessageResult{
		MD5OfMessageBody: e.MD5OfMessageBody, MD5OfMessageAttributes: e.MD5OfMessageAttributes,
		MD5OfMessageSystemAttributes: e.MD5OfMessageSystemAttributes, MessageId: e.MessageId, SequenceNumber: e.SequenceNumber,
	}, nil
}

func (c *call) sendMessageBatch(ctx context.Context, r *wire.SendMessageBatchRequest) (any, error) {
	ids, bytes := make([]string, len(r.Entries)), 0
	for i := range r.Entries {
		ids[i] = r.Entries[i].Id
		size, _ := checkMessage(&r.Entries[i])
		bytes += size
	}
	if refused := checkBatch(ids); refused != nil {
		return nil, refused
	}
	if bytes > maxMessageBytes {
		return nil, wire.BatchRequestTooLong.With("Batch requests cannot be longer than %d bytes. You have sent %d bytes.", maxMessageBytes, bytes)
	}
	sent, err := c.send(ctx, queueName(r.QueueUrl), r.Entries)
	if err != nil {
		return nil, err
	}
	result := &wire.SendMessageBatchResult{}
	for i := range sent {
		if sent[i].refused != nil {
			result.Failed = append(result.Failed, failure(ids[i], sent[i].refused))
			continue
		}
		result.Successful = append(result.Successful, sent[i].result)
	}
	return result, nil
}

// sent is the result for one message.
type sent struct {
	result  wire.SendMessageBatchResultEntry
	refused *wire.Error
}

// send sends messages to a queue. It sends the valid ones together, and refuses each invalid one in
// its result. If send returns an error, it has sent nothing.
func (c *call) send(ctx context.Context, name string, messages []outgoing) ([]sent, error) {
	t, ok := c.topic(ctx, name)
	if !ok {
		return nil, noQueue(name)
	}
	for i := range messages {
		if refused := t.checkKind(&messages[i]); refused != nil {
			return nil, refused
		}
	}
	results := make([]sent, len(messages))
	var records []*kgo.Record
	var indexes []int
	for i := range messages {
		record, refused := recordOf(&messages[i], t, c.now())
		if refused != nil {
			results[i].refused = refused
			continue
		}
		records, indexes = append(records, record), append(indexes, i)
	}
	if len(records) == 0 {
		return results, nil
	}
	for j, produced := range c.queues.Send(ctx, name, records...) {
		i := indexes[j]
		if produced.Err != nil {
			results[i].refused = refusal(produced.Err)
			continue
		}
		m := &messages[i]
		results[i].result = wire.SendMessageBatchResultEntry{
			Id: m.Id, MessageId: messageID(t.id, records[j].Partition, records[j].Offset), MD5OfMessageBody: wire.MD5OfBody(m.MessageBody),
			MD5OfMessageAttributes: wire.MD5OfAttributes(m.MessageAttributes), MD5OfMessageSystemAttributes: wire.MD5OfAttributes(m.MessageSystemAttributes),
		}
		if t.fifo {
			results[i].result.SequenceNumber = sequenceNumber(records[j].Offset)
		}
	}
	return results, nil
}

// maxBatch is how many entries a batch has at most.
const maxBatch = 10

var entryID = regexp.MustCompile(`^[A-Za-z0-9_-]{1,80}$`)

// checkBatch checks the ids of a batch's entries.
func checkBatch(ids []string) *wire.Error {
	if len(ids) == 0 {
		return wire.EmptyBatchRequest.With("There should be at least one entry in the request.")
	}
	if len(ids) > maxBatch {
		return wire.TooManyEntriesInBatchRequest.With("Maximum number of entries per request are %d. You have sent %d.", maxBatch, len(ids))
	}
	seen := map[string]bool{}
	for _, id := range ids {
		switch {
		case !entryID.MatchString(id):
			return wire.InvalidBatchEntryId.With("A batch entry id can only contain alphanumeric characters, hyphens and underscores. It can be at most 80 letters long.")
		case seen[id]:
			return wire.BatchEntryIdsNotDistinct.With("Id %s repeated.", id)
		}
		seen[id] = true
	}
	return nil
}

// failure is the result for an entry of a batch that failed.
func failure(id string, err *wire.Error) wire.BatchResultErrorEntry {
	return wire.BatchResultErrorEntry{Id: id, SenderFault: err.SenderFault(), Code: err.Code, Message: fmt.Sprint(err.Message)}
}
