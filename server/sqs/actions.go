package sqs

import (
	"context"

	"balsa/server/sqs/wire"
)

// errACLs is the answer to permissions of AWS accounts.
var errACLs = wire.UnsupportedOperation.With("There are no AWS accounts here. Rights on queues are ACLs of the cluster: see balsa acl --help.")

// answer carries out a request. The response is nil for actions without a result.
func (c *call) answer(ctx context.Context, request any) (any, error) {
	switch r := request.(type) {
	case *wire.SendMessageRequest:
		return c.sendMessage(ctx, r)
	case *wire.SendMessageBatchRequest:
		return c.sendMessageBatch(ctx, r)
	case *wire.ReceiveMessageRequest:
		return c.receiveMessage(ctx, r)
	case *wire.DeleteMessageRequest:
		return c.acknowledgeOne(ctx, r.QueueUrl, decision{handle: r.ReceiptHandle})
	case *wire.DeleteMessageBatchRequest:
		return c.deleteMessageBatch(ctx, r)
	case *wire.ChangeMessageVisibilityRequest:
		return c.acknowledgeOne(ctx, r.QueueUrl, decision{handle: r.ReceiptHandle, seconds: r.VisibilityTimeout})
	case *wire.ChangeMessageVisibilityBatchRequest:
		return c.changeVisibilityBatch(ctx, r)
	}
	return c.answerAboutQueue(ctx, request)
}

// answerAboutQueue carries out the actions on queues.
func (c *call) answerAboutQueue(ctx context.Context, request any) (any, error) {
	switch r := request.(type) {
	case *wire.CreateQueueRequest:
		return c.createQueue(ctx, r)
	case *wire.DeleteQueueRequest:
		return c.deleteQueue(ctx, r)
	case *wire.PurgeQueueRequest:
		return c.purgeQueue(ctx, r)
	case *wire.GetQueueUrlRequest:
		return c.getQueueURL(ctx, r)
	case *wire.ListQueuesRequest:
		return c.listQueues(ctx, r)
	case *wire.GetQueueAttributesRequest:
		return c.getQueueAttributes(ctx, r)
	case *wire.SetQueueAttributesRequest:
		return c.setQueueAttributes(ctx, r)
	case *wire.ListDeadLetterSourceQueuesRequest:
		return c.listSources(ctx, r)
	case *wire.TagQueueRequest:
		return c.tagQueue(ctx, r)
	case *wire.UntagQueueRequest:
		return c.untagQueue(ctx, r)
	case *wire.ListQueueTagsRequest:
		return c.listQueueTags(ctx, r)
	case *wire.StartMessageMoveTaskRequest:
		return c.startMove(ctx, r)
	case *wire.CancelMessageMoveTaskRequest:
		return c.cancelMove(ctx, r)
	case *wire.ListMessageMoveTasksRequest:
		return c.listMoves(ctx, r)
	case *wire.AddPermissionRequest, *wire.RemovePermissionRequest:
		return nil, errACLs
	}
	return nil, wire.UnsupportedOperation.With("%T is not served", request)
}
