package sqs

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/protocol/queue"
	"balsa/server/access"
)

// hiddenGroups is the cluster for a caller that may describe no group.
type hiddenGroups struct{ *cluster }

func (hiddenGroups) Describe(context.Context, ...string) (map[string]queue.States, error) {
	return nil, kerr.GroupAuthorizationFailed
}

func TestQueuesWithOnlyTheReleasedMethods(t *testing.T) {
	const count = `{"QueueUrl":"q","AttributeNames":["` + attrVisible + `"]}`
	c := newClient(t, newCluster())
	c.do("CreateQueue", `{"QueueName":"q"}`)
	var queues Queues = hiddenGroups{c.cluster}
	c.handler.config.Queues = func(access.Caller) Queues { return queues }
	c.do("SendMessage", `{"QueueUrl":"q","MessageBody":"m"}`)
	c.wantAttribute("q", attrVisible, "1")

	queues = struct{ Queues }{queues}
	c.do("SendMessage", `{"QueueUrl":"q","MessageBody":"m"}`)
	c.refused("AccessDeniedException", "GetQueueAttributes", count)
}
