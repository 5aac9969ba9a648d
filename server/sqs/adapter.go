package sqs

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/extension"
	"balsa/protocol/queue"
	"balsa/server/sqs/wire"
)

// completeQueues is Queues with the methods that the released interface lacks.
type completeQueues interface {
	Queues
	extension.QueueDescriber[queue.Stored]
	extension.DelayChecker
}

var _ completeQueues = (*queue.Pool)(nil)

// adaptQueues returns q with defaults for its missing methods. The defaults return errors.
func adaptQueues(q Queues) completeQueues {
	if complete, ok := q.(completeQueues); ok {
		return complete
	}
	adapted := struct {
		Queues
		extension.QueueDescriber[queue.Stored]
		extension.DelayChecker
	}{q, refusing{}, refusing{}}
	if describer, ok := q.(extension.QueueDescriber[queue.Stored]); ok {
		adapted.QueueDescriber = describer
	}
	if checker, ok := q.(extension.DelayChecker); ok {
		adapted.DelayChecker = checker
	}
	return adapted
}

// refusing gives no attributes to a caller that may only describe the topic, and allows no delay
// above queue.MaxDelay.
type refusing struct{}

func (refusing) Exists(_ context.Context, name string) error {
	return fmt.Errorf("read the configs of queue %s: %w", name, kerr.TopicAuthorizationFailed)
}

func (refusing) Stored(_ context.Context, name string) ([]queue.Stored, error) {
	return nil, fmt.Errorf("count the messages of queue %s: %w", name, kerr.GroupAuthorizationFailed)
}

func (refusing) CheckDelay(_ context.Context, d time.Duration) error {
	if d > queue.MaxDelay {
		return wire.InvalidParameterValue.With("A message can be held back for 12 hours at most.")
	}
	return nil
}
