package server

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/queue"
	"balsa/raft"
	"balsa/server/config"
	"balsa/server/control/initial"
	"balsa/server/control/membership"
	"balsa/server/metadata"
)

// Rehearsal checks topics and queues before a server starts, by the rules of its controller.
type Rehearsal struct{ stage stage }

// NewRehearsal returns a Rehearsal for a server with this configuration.
func NewRehearsal(c config.Config) *Rehearsal {
	always := func(raft.NodeID) bool { return true }
	decider := metadata.NewDecider(&c, always, rand.New(rand.NewPCG(0, 0))) //nolint:gosec // nothing that it places is created
	_, err := os.Stat(filepath.Join(c.DataDir, membership.MetadataDir))
	if c.Join != "" || len(c.Peers) == 0 && c.HasPeers() || !errors.Is(err, os.ErrNotExist) {
		// The cluster may have more brokers than the configuration names.
		for id := raft.NodeID(1); id <= maxRehearsedBrokers; id++ {
			decider.Brokers = append(decider.Brokers, id)
		}
	}
	return &Rehearsal{stage{decider, metadata.NewResolver(&c)}}
}

// maxRehearsedBrokers is more than the replicas that a partition has in practice.
const maxRehearsedBrokers = 100

// Topic returns the error with which the controller would refuse a topic.
func (r *Rehearsal) Topic(t Topic) error {
	return (*initial.Topic)(&t).Create(context.Background(), r.stage, true)
}

// Queue returns the error with which the controller would refuse a queue.
func (r *Rehearsal) Queue(spec queue.Spec) error {
	return queue.New(r.stage).Validate(context.Background(), spec)
}

// stage answers requests from the metadata of a cluster without topics, and changes nothing.
type stage struct {
	decider  *metadata.Decider
	resolver *metadata.Resolver
}

// Request implements kmsg.Requestor.
func (s stage) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	req.SetVersion(req.MaxVersion())
	if describe, ok := req.(*kmsg.DescribeConfigsRequest); ok {
		return s.resolver.DescribeConfigs(metadata.NewImage(), describe), nil
	}
	decision, err := s.decider.Decide(metadata.NewImage(), acl.Anonymous, req)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", kmsg.NameForKey(req.Key()), err)
	}
	return decision.Response, nil
}

// Broker implements queue.Client.
func (s stage) Broker(int) stage { return s }
