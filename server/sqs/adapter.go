package sqs

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/extension"
	"balsa/protocol/queue"
)

// completeQueues is Queues with the methods that the released interface lacks.
type completeQueues interface {
	Queues
	extension.QueueDescriber[queue.Stored]
}

var _ completeQueues = (*queue.Pool)(nil)

// adaptQueues returns q with defaults for its missing methods. The defaults return errors.
func adaptQueues(q Queues) completeQueues {
	if complete, ok := q.(completeQueues); ok {
		return complete
	}
	return struct {
		Queues
		refusing
	}{Queues: q}
}

// refusing gives no attributes to a caller that may only describe the topic.
type refusing struct{}

func (refusing) Exists(_ context.Context, name string) error {
	return fmt.Errorf("read the configs of queue %s: %w", name, kerr.TopicAuthorizationFailed)
}

func (refusing) Stored(_ context.Context, name string) ([]queue.Stored, error) {
	return nil, fmt.Errorf("count the messages of queue %s: %w", name, kerr.GroupAuthorizationFailed)
}
