package sqs

import (
	"context"

	"balsa/protocol/queue"
	"balsa/server/sqs/wire"
)

func (c *call) tagQueue(ctx context.Context, r *wire.TagQueueRequest) (any, error) {
	return nil, c.changeExtras(
		ctx, queueName(r.QueueUrl), queue.Settings{}, func(x *Extras) *wire.Error { return x.tag(r.Tags) },
	)
}

func (c *call) untagQueue(ctx context.Context, r *wire.UntagQueueRequest) (any, error) {
	return nil, c.changeExtras(ctx, queueName(r.QueueUrl), queue.Settings{}, func(x *Extras) *wire.Error {
		for _, key := range r.TagKeys {
			delete(x.Tags, key)
		}
		return nil
	})
}

func (c *call) listQueueTags(ctx context.Context, r *wire.ListQueueTagsRequest) (any, error) {
	current, err := c.queues.Settings(ctx, queueName(r.QueueUrl))
	if err != nil {
		return nil, err
	}
	x := ParseExtras(current.Topic[ConfigExtras])
	return &wire.ListQueueTagsResult{Tags: x.Tags}, nil
}
