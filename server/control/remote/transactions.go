package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/timers"
	"balsa/internal/wire"
	"balsa/raft"
	"balsa/server/coordinator"
	"balsa/server/kafka/handler"
	"balsa/server/metadata"
	"balsa/server/node/peer"
)

// Transactions reaches the coordinator of a transactional id on any node. It implements
// handler.Transactions.
type Transactions struct {
	Config
	coordinator *coordinator.Host
}

var _ handler.Transactions = (*Transactions)(nil)

// AddPartitions implements handler.Transactions. It waits up to retryTimeout for a coordinator that
// is being elected.
func (t *Transactions) AddPartitions(
	ctx context.Context, transactionalID string, producerID int64, epoch int16, partitions []metadata.TopicPartition,
	verifyOnly bool,
) []error {
	req := coordinator.AddPartitions{
		TransactionalID: transactionalID, ProducerID: producerID, Epoch: epoch, Partitions: partitions,
		VerifyOnly: verifyOnly, Metadata: t.Image().Version,
	}
	if !verifyOnly {
		req.Version = implicitVersion
	}
	ctx, cancel := context.WithTimeout(ctx, retryTimeout)
	defer cancel()
	var errs []error
	answered := false
	timers.FollowLeader(ctx, retryTimeout, func() bool {
		errs = t.ask(ctx, req)
		answered = len(errs) == len(partitions) && !moved(errs)
		return !answered
	})
	if answered {
		return errs
	}
	err := fmt.Errorf("ask the coordinator of transactional id %q: %w", transactionalID, kerr.CoordinatorNotAvailable)
	return slices.Repeat([]error{err}, len(partitions))
}

// implicitVersion is the transaction version in which brokers add partitions (KIP-890).
const implicitVersion = 2

// ask sends the request once. It returns nil if the coordinator is unknown or does not answer.
func (t *Transactions) ask(ctx context.Context, req coordinator.AddPartitions) []error {
	shard := t.coordinator.Shard(req.TransactionalID)
	if shard < 0 {
		return nil
	}
	leader := t.Leader(metadata.CoordinatorTopic, shard).Leader
	if leader == raft.NoNode {
		return nil
	}
	errs, err := peer.Call(ctx, t.Peers, leader, transactionsService, addPartitions(req))
	if err != nil {
		return nil
	}
	return errs
}

// moved reports whether the coordinator has moved. Then all partitions have the same error.
func moved(errs []error) bool {
	if len(errs) == 0 {
		return false
	}
	return errors.Is(errs[0], kerr.NotCoordinator) || errors.Is(errs[0], kerr.CoordinatorLoadInProgress) ||
		errors.Is(errs[0], kerr.CoordinatorNotAvailable)
}

// serve asks the coordinator on this node.
func (t *Transactions) serve(ctx context.Context, _ raft.NodeID, req addPartitions) (peer.Errors, error) {
	errs := make(peer.Errors, len(req.Partitions))
	for i, err := range t.coordinator.AddPartitions(ctx, coordinator.AddPartitions(req)) {
		if err != nil {
			errs[i] = err
		}
	}
	return errs, nil
}

const transactionsService peer.Service[addPartitions, peer.Errors] = peer.Transactions

// addPartitions asks a coordinator to add partitions to a transaction. The answer has an error for
// each.
type addPartitions coordinator.AddPartitions

// Fields implements wire.Message.
func (a *addPartitions) Fields(f *wire.Fields) {
	f.Version(1)
	f.Bool(&a.VerifyOnly)
	wire.Byte(f, &a.Version)
	f.Str(&a.TransactionalID)
	wire.Int(f, &a.ProducerID)
	wire.Int(f, &a.Epoch)
	wire.Uint(f, &a.Metadata)
	wire.List(f, &a.Partitions, 16+1, func(p *metadata.TopicPartition) {
		wire.ID(f, &p.Topic)
		wire.Int(f, &p.Partition)
	})
}
