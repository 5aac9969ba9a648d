package sqs

import (
	"context"
	"errors"
	"net/http"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
	"balsa/server/sqs/sigv4"
	"balsa/server/sqs/wire"
)

// refusal translates an error of package queue for clients of SQS.
func refusal(err error) *wire.Error {
	if refused, ok := errors.AsType[*wire.Error](err); ok {
		return refused
	}
	if refused, ok := errors.AsType[*sigv4.Error](err); ok {
		return &wire.Error{Type: refused.Code, Code: refused.Code, Status: http.StatusForbidden, Message: refused.Message}
	}
	if missing, ok := errors.AsType[*queue.NotFoundError](err); ok {
		return noQueue(missing.Queue)
	}
	if other, ok := errors.AsType[*queue.NotQueueError](err); ok {
		return wire.QueueDoesNotExist.With("%v", other)
	}
	if unread, ok := errors.AsType[*queue.GroupError](err); ok {
		return wire.UnsupportedOperation.With("%v: call CreateQueue to add it", unread)
	}
	if errors.Is(err, queue.ErrBusy) {
		return wire.RequestThrottled.With("This node is at a limit: %v. Spread the workers over more nodes.", err)
	}
	var code *kerr.Error
	errors.As(err, &code)
	if errors.Is(err, kafkaerr.AtLimit) || errors.Is(err, kafkaerr.QueueFull) {
		return wire.OverLimit.With("%v", err)
	}
	switch code {
	case kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.ClusterAuthorizationFailed:
		return wire.AccessDenied.With("Access to the resource is denied by the ACLs of the cluster: %v", err)
	case kerr.InvalidTopicException, kerr.InvalidConfig, kerr.PolicyViolation, kerr.InvalidReplicationFactor, kerr.InvalidPartitions:
		return wire.InvalidParameterValue.With("%v", err)
	case kerr.InvalidRecord:
		return wire.InvalidParameterValue.With("The queue refuses the message: %v", err)
	case kerr.MessageTooLarge, kerr.RecordListTooLarge:
		return wire.InvalidParameterValue.With("One or more parameters are invalid. Reason: the message is longer than max.message.bytes of the queue's topic.")
	}
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) || queue.Temporary(err) {
		return wire.ServiceUnavailable.With("The cluster cannot answer now, try again: %v", err)
	}
	return wire.InternalError.With("%v", err)
}

func noQueue(name string) *wire.Error {
	return wire.QueueDoesNotExist.With("The specified queue does not exist: %.100q.", name)
}
