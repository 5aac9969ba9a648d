package handler

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/metadata"
)

// txnCommitImplicit is the first version of TxnOffsetCommit that adds the group to the transaction
// by itself. Before it, clients sent AddOffsetsToTxn (KIP-890).
const txnCommitImplicit = 5

// txnOffsetCommit answers TxnOffsetCommit. The group's shard takes part in the transaction like a
// partition.
func (b *Broker) txnOffsetCommit(ctx context.Context, r *Request, req *kmsg.TxnOffsetCommitRequest) kmsg.Response {
	verify := func(ctx context.Context, shard int32) error {
		if b.Transactions == nil {
			return kerr.CoordinatorNotAvailable
		}
		part := []metadata.TopicPartition{{Topic: metadata.CoordinatorTopic, Partition: shard}}
		return b.Transactions.AddPartitions(ctx, req.TransactionalID, req.ProducerID, req.ProducerEpoch, part,
			req.Version < txnCommitImplicit)[0]
	}
	return b.Coordinator.CommitTransactional(ctx, r.Client, req, verify)
}
