package queue

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

var (
	// ErrUnsupported is returned for brokers without share groups.
	ErrUnsupported = errors.New("the brokers do not serve share groups")
	// ErrReceipt is returned for text that is not a complete receipt.
	ErrReceipt = errors.New("not a receipt")
	// ErrTooFar is returned for a delay beyond MaxFarDelay.
	ErrTooFar = errors.New("a message can be held back for 10 years at most")
	// ErrNotHeld means that a receipt is no longer valid. It wraps INVALID_RECORD_STATE.
	ErrNotHeld error = notHeld{}
)

type notHeld struct{}

func (notHeld) Error() string {
	return "its visibility timeout has ended, or it was acknowledged or released before (INVALID_RECORD_STATE)"
}

func (notHeld) Unwrap() error { return kerr.InvalidRecordState }

// NotFoundError means that a queue does not exist. It wraps UNKNOWN_TOPIC_OR_PARTITION.
type NotFoundError struct{ Queue string }

func (e *NotFoundError) Error() string { return "topic " + e.Queue + " does not exist" }

// Unwrap returns Kafka's error.
func (e *NotFoundError) Unwrap() error { return kerr.UnknownTopicOrPartition }

// NotQueueError means that a topic exists, but is not a queue. Policy is empty if the client may not
// see the configs of the topic.
type NotQueueError struct{ Topic, Policy string }

func (e *NotQueueError) Error() string {
	if e.Policy == "" {
		return fmt.Sprintf("topic %s is not a queue", e.Topic)
	}
	return fmt.Sprintf("topic %s is not a queue: its cleanup.policy is %s", e.Topic, e.Policy)
}

// GroupError means that a queue keeps no messages for a group. Groups are those that it keeps
// messages for.
type GroupError struct {
	Queue, Group string
	Groups       []string
}

func (e *GroupError) Error() string {
	return fmt.Sprintf("queue %s keeps no messages for group %s", e.Queue, e.Group)
}

// NoDeadLettersError means that no group of a queue has a dead-letter topic.
type NoDeadLettersError struct{ Queue string }

func (e *NoDeadLettersError) Error() string {
	return fmt.Sprintf("queue %s keeps no dead letters", e.Queue)
}

// LeaderError means that a partition has no leader that answers. It wraps LEADER_NOT_AVAILABLE.
type LeaderError struct {
	Topic     string
	Partition int32
}

func (e *LeaderError) Error() string {
	return fmt.Sprintf("partition %s/%d has no leader that answers", e.Topic, e.Partition)
}

// Unwrap returns Kafka's error.
func (e *LeaderError) Unwrap() error { return kerr.LeaderNotAvailable }

// Temporary says whether another attempt may succeed. It takes errors without a Kafka error code
// for connection errors.
func Temporary(err error) bool {
	if errors.Is(err, context.Canceled) || errors.Is(err, kgo.ErrClientClosed) {
		return false
	}
	if _, missing := errors.AsType[*NotFoundError](err); missing {
		return false
	}
	if _, ok := errors.AsType[*kerr.Error](err); !ok {
		return true
	}
	return kerr.IsRetriable(err) || errors.Is(err, kerr.ShareSessionNotFound) || errors.Is(err, kerr.InvalidShareSessionEpoch)
}
