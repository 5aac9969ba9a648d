package sqs

import (
	"context"
	"errors"
	"time"

	"balsa/protocol/queue"
	"balsa/server/sqs/wire"
)

// maxVisibility is the longest visibility timeout in seconds.
const maxVisibility = 43_200

// decision is a client's decision about a received message: to delete it, or to change its
// visibility timeout.
type decision struct {
	id      string // of the batch's entry
	handle  string
	seconds *int // the new visibility timeout; nil: delete the message
}

// acknowledge carries decisions out, and returns an error or nil for each.
func (c *call) acknowledge(ctx context.Context, url string, decisions []decision) ([]*wire.Error, error) {
	name := queueName(url)
	if _, ok := c.topic(ctx, name); !ok {
		return nil, noQueue(name)
	}
	refused := make([]*wire.Error, len(decisions))
	type action struct {
		kind queue.Kind
		span time.Duration
	}
	receipts, together := make([]queue.Receipt, len(decisions)), map[action][]int{}
	for i, d := range decisions {
		receipt, err := queue.ParseReceipt(d.handle)
		if err != nil || receipt.Group != name {
			refused[i] = wire.ReceiptHandleIsInvalid.With("The input receipt handle is invalid: it is not one of queue %.100q.", name)
			continue
		}
		do := action{kind: queue.Accept}
		switch {
		case d.seconds == nil:
		case *d.seconds < 0 || *d.seconds > maxVisibility:
			refused[i] = wire.InvalidParameterValue.With("Value %d for parameter VisibilityTimeout is invalid. Reason: VisibilityTimeout must be an integer between 0 and %d.", *d.seconds, maxVisibility)
			continue
		case *d.seconds == 0:
			do.kind = queue.Unlock // in SQS, the latest receipt can always delete its message
		default:
			do = action{queue.Renew, time.Duration(*d.seconds) * time.Second}
		}
		receipts[i], together[do] = receipt, append(together[do], i)
	}
	for do, indexes := range together {
		list := make([]queue.Receipt, len(indexes))
		for j, i := range indexes {
			list[j] = receipts[i]
		}
		errs := c.queues.Settle(ctx, do.kind, do.span, list...)
		for _, i := range indexes {
			switch err := errs[receipts[i]]; {
			case err == nil:
			case !errors.Is(err, queue.ErrNotHeld):
				refused[i] = refusal(err)
			case do.kind == queue.Accept && IsFifo(name):
				refused[i] = wire.InvalidParameterValue.With("Value %.200s for parameter ReceiptHandle is invalid. Reason: The receipt handle has expired.", decisions[i].handle)
			case do.kind != queue.Accept: // a standard queue lets another worker keep its message
				refused[i] = wire.MessageNotInflight.With("The message referred to isn't in flight: %v", err)
			}
		}
	}
	return refused, nil
}

// acknowledgeOne answers DeleteMessage and ChangeMessageVisibility.
func (c *call) acknowledgeOne(ctx context.Context, url string, d decision) (any, error) {
	refused, err := c.acknowledge(ctx, url, []decision{d})
	if err == nil && refused[0] != nil {
		err = refused[0]
	}
	return nil, err
}

// acknowledgeBatch returns the ids of the entries that succeeded, and the errors of the others.
func (c *call) acknowledgeBatch(
	ctx context.Context, url string, decisions []decision,
) (succeeded []string, failed []wire.BatchResultErrorEntry, err error) {
	ids := make([]string, len(decisions))
	for i := range decisions {
		ids[i] = decisions[i].id
	}
	if refused := checkBatch(ids); refused != nil {
		return nil, nil, refused
	}
	results, err := c.acknowledge(ctx, url, decisions)
	for i, refused := range results {
		if refused != nil && refused.Is(wire.MessageNotInflight) {
			// Libraries pass over this code. After any other, gocloud.dev ends its subscription.
			refused = wire.ReceiptHandleIsInvalid.With("%s", refused.Message)
		}
		if refused != nil {
			failed = append(failed, failure(ids[i], refused))
			continue
		}
		succeeded = append(succeeded, ids[i])
	}
	return succeeded, failed, err
}

func (c *call) deleteMessageBatch(ctx context.Context, r *wire.DeleteMessageBatchRequest) (any, error) {
	decisions := make([]decision, len(r.Entries))
	for i, e := range r.Entries {
		decisions[i] = decision{id: e.Id, handle: e.ReceiptHandle}
	}
	succeeded, failed, err := c.acknowledgeBatch(ctx, r.QueueUrl, decisions)
	result := &wire.DeleteMessageBatchResult{Failed: failed}
	for _, id := range succeeded {
		result.Successful = append(result.Successful, wire.DeleteMessageBatchResultEntry{Id: id})
	}
	return result, err
}

func (c *call) changeVisibilityBatch(ctx context.Context, r *wire.ChangeMessageVisibilityBatchRequest) (any, error) {
	decisions := make([]decision, len(r.Entries))
	for i, e := range r.Entries {
		decisions[i] = decision{id: e.Id, handle: e.ReceiptHandle, seconds: e.VisibilityTimeout}
		if e.VisibilityTimeout == nil {
			decisions[i].seconds = new(int) // as in SQS
		}
	}
	succeeded, failed, err := c.acknowledgeBatch(ctx, r.QueueUrl, decisions)
	result := &wire.ChangeMessageVisibilityBatchResult{Failed: failed}
	for _, id := range succeeded {
		result.Successful = append(result.Successful, wire.ChangeMessageVisibilityBatchResultEntry{Id: id})
	}
	return result, err
}
