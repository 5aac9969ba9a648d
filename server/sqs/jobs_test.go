package sqs

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/keylimit"
	"balsa/protocol/queue"
	"balsa/server/access"
)

// olderCluster has a broker that does not know fair turns.
type olderCluster struct{ *cluster }

func (c olderCluster) Configure(ctx context.Context, name string, s queue.Settings) error {
	if _, ok := s.Group[keylimit.ConfigFair]; ok {
		return &queue.ConfigError{Group: name, Err: kerr.UnsupportedVersion}
	}
	return c.cluster.Configure(ctx, name, s)
}

func TestOlderBrokersMakeQueuesWithoutFairTurns(t *testing.T) {
	c := newClient(t, newCluster())
	c.handler.config.Queues = func(access.Caller) Queues { return olderCluster{c.cluster} }
	c.do("CreateQueue", `{"QueueName":"q"}`)
	c.wantAttribute("q", attrVisibility, "30")
	c.refused("ServiceUnavailable", "CreateQueue", `{"QueueName":"fair","Attributes":{"share.fair":"true"}}`)
}
