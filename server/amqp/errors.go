package amqp

import (
	"errors"
	"time"

	"balsa/protocol/amqp"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
)

var errIsolated = amqp.Errorf(amqp.ConnectionForced,
	"this node does not reach a majority of its cluster, or its disk is broken or refused")

// isFailure says whether a connection closes because the cluster has failed it or lacks memory. Its client has
// then not left its queues.
func isFailure(reason *amqp.Error) bool {
	return reason.Code == amqp.InternalError || reason.Code == amqp.ResourceError ||
		reason.Code == amqp.ConnectionForced && reason != errShutdown
}

func failed(format string, args ...any) *amqp.Error {
	return amqp.Errorf(amqp.PreconditionFailed, format, args...)
}

func isNotFound(err error) bool {
	_, missing := errors.AsType[*queue.NotFoundError](err)
	return missing
}

// queueError translates an error of package queue, which may be nil. A queue that does not answer
// closes the connection: clients recover from that, and would take 404 for a missing queue.
func queueError(name routing.Name, err error) *amqp.Error {
	switch {
	case err == nil:
		return nil
	case isNotFound(err):
		return routing.NoQueue(name)
	case kafkaerr.IsDenied(err):
		return amqp.Errorf(amqp.AccessRefused, "access to %s refused: %v", name.AsQueue(), err)
	case queue.Temporary(err):
		return amqp.Errorf(amqp.InternalError, "%s does not answer: %v", name.AsQueue(), err)
	}
	return failed("%s: %v", name.AsQueue(), err)
}

// noticeInterval is the least time between two equal log messages that clients cause.
const noticeInterval = 10 * time.Second

func (s *Server) notice(message string, args ...any) {
	if skipped, due := s.notices.Due(message, time.Now(), noticeInterval); due {
		s.Logger.Warn(message, append(args, "earlier", skipped)...)
	}
}
