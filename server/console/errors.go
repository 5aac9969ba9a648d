package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/safetext"
	"balsa/protocol/amqp"
	"balsa/protocol/client/operator"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
)

// plainError is an error message for the people who use the console.
type plainError struct {
	Status int
	Title  string // the problem
	Help   string // the remedy; may be empty
}

func (e *plainError) Error() string { return e.Title }

// archiveHelp is the remedy when messages do not come from the archive.
const archiveHelp = "Newer messages are on the disks. The page Cluster names the cause, and so does: balsa cluster status"

// explain returns the message for an error.
func explain(err error) *plainError {
	if plain, ok := errors.AsType[*plainError](err); ok {
		return plain
	}
	if missing, ok := errors.AsType[*queue.NotFoundError](err); ok {
		return noTopic(missing.Queue)
	}
	if missing, ok := errors.AsType[*operator.NoTopicError](err); ok {
		return noTopic(missing.Topic)
	}
	if missing, ok := errors.AsType[*operator.NoGroupError](err); ok {
		return &plainError{http.StatusNotFound, "There is no group " + missing.Group, "A group begins when its first consumer reads: balsa consume TOPIC --group NAME"}
	}
	if _, ok := errors.AsType[*operator.MembersError](err); ok {
		return &plainError{http.StatusConflict, "The group has members, which would overwrite the reset", "Stop its consumers first."}
	}
	if other, ok := errors.AsType[*queue.NotQueueError](err); ok {
		return &plainError{http.StatusNotFound, "Topic " + other.Topic + " is not a queue", "Create a queue with: balsa queue create NAME"}
	}
	if user, ok := errors.AsType[*operator.UserError](err); ok && user.Exists {
		return &plainError{http.StatusConflict, "User " + user.User + " exists already", "You can give it a new password in the list of users."}
	} else if ok {
		return &plainError{http.StatusNotFound, "There is no user " + user.User, ""}
	}
	if _, ok := errors.AsType[*queue.SharedLettersError](err); ok {
		return &plainError{http.StatusConflict, "These dead letters are shared with another queue", err.Error()}
	}
	if paused, ok := errors.AsType[*queue.PausedError](err); ok {
		return &plainError{
			http.StatusConflict, "Queue " + paused.Queue + " is paused",
			"To move or delete a message is to receive it. Resume the queue first, or cancel the message.",
		}
	}
	if stalled, ok := errors.AsType[*operator.ArchiveError](err); ok {
		return &plainError{
			http.StatusServiceUnavailable, fmt.Sprintf("Old messages of partition %d are in the archive, which fails or is slow", stalled.Partition.Number),
			archiveHelp,
		}
	}
	if errors.Is(err, kafkaerr.ErrIsolated) {
		return &plainError{
			http.StatusServiceUnavailable, "This node has no contact with a majority of its cluster, or with the controller",
			"So it does not know what this page would show. Open the console of another node. The page Cluster names the nodes that are down.",
		}
	}
	if refusal, ok := errors.AsType[*amqp.Error](err); ok {
		return explainRefusal(refusal)
	}
	if plain := explainCode(err); plain != nil {
		return plain
	}
	switch {
	case errors.Is(err, errBusy):
		return &plainError{http.StatusServiceUnavailable, "This node is busy: " + errBusy.Error(), "Try again in a moment."}
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return &plainError{http.StatusGatewayTimeout, "The cluster took too long to answer", "Try again, or ask for less at once."}
	}
	return &plainError{http.StatusBadGateway, "The cluster cannot answer this", err.Error()}
}

// explainRefusal returns the message for an error that a client of AMQP would get too.
func explainRefusal(refusal *amqp.Error) *plainError {
	help := capital(safetext.Line(refusal.Text)) + "."
	switch refusal.Code {
	case amqp.AccessRefused:
		return &plainError{http.StatusForbidden, "You may not do this", help}
	case amqp.NotFound:
		return &plainError{http.StatusNotFound, "This does not exist", help}
	case amqp.ConnectionForced, amqp.InternalError:
		return &plainError{http.StatusServiceUnavailable, "A part of the cluster does not answer now", help}
	}
	return &plainError{http.StatusBadRequest, "The cluster refuses this", help}
}

// explainCode returns the message for a Kafka error code, or nil if it knows none.
func explainCode(err error) *plainError {
	var code *kerr.Error
	errors.As(err, &code)
	switch code {
	case kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.ClusterAuthorizationFailed, kerr.TransactionalIDAuthorizationFailed:
		return &plainError{http.StatusForbidden, "You may not do this", "The cluster's ACLs refuse it (" + code.Message + "). An administrator can allow it with: balsa acl add"}
	case kerr.LeaderNotAvailable, kerr.NotLeaderForPartition, kerr.CoordinatorNotAvailable, kerr.NotCoordinator, kerr.CoordinatorLoadInProgress:
		return &plainError{http.StatusServiceUnavailable, "A part of the cluster does not answer now", "Try again in a few seconds. If it stays so, look at: balsa cluster status"}
	case kerr.MessageTooLarge, kerr.RecordListTooLarge:
		return &plainError{http.StatusBadRequest, "The message is too large for this topic", "Its config max.message.bytes has the limit."}
	case kerr.TopicAlreadyExists:
		return &plainError{http.StatusConflict, "A topic or queue with this name exists already", "Choose another name."}
	case kerr.NonEmptyGroup:
		return &plainError{http.StatusConflict, "The queue has workers", "Stop them first."}
	case kerr.SecurityDisabled:
		return &plainError{http.StatusConflict, "This cluster enforces no ACLs", "Start the nodes with --authorize or --secure."}
	case kerr.InvalidConfig, kerr.InvalidTopicException, kerr.InvalidPartitions, kerr.InvalidReplicationFactor, kerr.InvalidRequest,
		kerr.InvalidRecord, kerr.PolicyViolation, kerr.UnacceptableCredential:
		return &plainError{http.StatusBadRequest, "The cluster refuses this", err.Error()}
	}
	return nil
}

func noTopic(name string) *plainError {
	return &plainError{http.StatusNotFound, "There is no topic " + name, "Create it with: balsa topic create " + safetext.Arguments(name)}
}

func badInput(title, help string) error { return &plainError{http.StatusBadRequest, title, help} }

// fail answers with a page that shows an error.
func (v *visit) fail(err error) {
	if v.loggedOut() {
		return
	}
	if v.r.Context().Err() == context.Canceled {
		return // the browser is gone
	}
	plain := explain(err)
	if plain.Status >= http.StatusInternalServerError {
		v.config.Logger.Info("the console could not answer", "path", v.r.URL.Path, "err", err)
	}
	v.show(plain.Status, "error", "", plain.Title, plain)
}
