package handler

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/timers"
	"balsa/log/batch"
	"balsa/server/metadata"
	"balsa/server/partition"
)

const (
	// abortableProduceVersion is the first version of Produce whose clients know
	// TRANSACTION_ABORTABLE. From implicitProduceVersion on, a batch adds its partition to the
	// transaction (KIP-890).
	abortableProduceVersion = 11
	implicitProduceVersion  = 12

	// The previous transaction may still be completing when the first batch of the next one
	// arrives. Then the coordinator is asked again for up to concurrentRetryMax, before the client
	// has to retry (add.partitions.to.txn.retry.backoff.max.ms).
	concurrentRetryMax = 100 * time.Millisecond
)

// verifying is a batch that begins a transaction on its partition.
type verifying struct {
	replica      Replica
	header       batch.Header
	verification *partition.Verification
	err          error // why the batch must not be appended, as the client gets it
}

// transactionChecks holds the batches of one Produce request that begin a transaction on their
// partition.
type transactionChecks map[batchPosition]*verifying

type batchPosition struct{ topic, partition int }

// release ends the verifications.
func (c transactionChecks) release() {
	for _, v := range c {
		if v.verification != nil {
			v.replica.Release(v.header, v.verification)
		}
	}
}

// verify asks the transaction coordinator about all batches whose partition has no open transaction
// of the producer, in one call. Later requests on the connection wait, because the producer's next
// batch must not overtake its first. An error applies to the whole request.
func (p *producing) verify() (transactionChecks, error) {
	batches, err := p.transactionalBatches()
	if err != nil {
		return nil, err
	}
	checks := transactionChecks{}
	var asked []*verifying
	var partitions []metadata.TopicPartition
	for i := range batches {
		b := &batches[i]
		check := p.beginVerification(b)
		if check == nil {
			continue
		}
		checks[b.position] = check
		if check.err == nil {
			asked = append(asked, check)
			partitions = append(partitions, metadata.TopicPartition{Topic: b.topic.ID, Partition: b.partition})
		}
	}
	if len(asked) == 0 {
		return checks, nil
	}
	ctx, cancel := context.WithDeadline(p.waiting, p.deadline)
	defer cancel()
	for i, err := range p.addPartitions(ctx, batches[0].header, partitions) {
		asked[i].err = verificationError(err, p.req.Version)
	}
	return checks, nil
}

// transactionalBatch is a batch of a Produce request that belongs to a transaction.
type transactionalBatch struct {
	position  batchPosition
	topic     *metadata.Topic
	partition int32
	header    batch.Header
}

// transactionalBatches returns the batches of the request that belong to a transaction. They must
// all have the same producer.
func (p *producing) transactionalBatches() ([]transactionalBatch, error) {
	var batches []transactionalBatch
	for i := range p.req.Topics {
		t, err := p.topic(&p.req.Topics[i])
		if err != nil {
			continue
		}
		for j := range p.req.Topics[i].Partitions {
			rp := &p.req.Topics[i].Partitions[j]
			h, transactional := transactionalHeader(rp.Records, p.req.Version)
			if !transactional || isMirrorWrite(rp) {
				continue
			}
			batches = append(batches, transactionalBatch{batchPosition{i, j}, t, rp.Partition, h})
			if first := &batches[0].header; first.ProducerID != h.ProducerID || first.ProducerEpoch != h.ProducerEpoch {
				return nil, fmt.Errorf("%w: batches of more than one producer", kerr.InvalidProducerIDMapping)
			}
		}
	}
	return batches, nil
}

// beginVerification begins the verification of a batch. It returns nil if the producer's
// transaction is already open on the partition.
//
// If this broker has no replica that is ready to lead, the batch is refused, even if a replica is
// ready a moment later: the coordinator was not asked about the batch.
func (p *producing) beginVerification(b *transactionalBatch) *verifying {
	replica, err := p.awaitReplica(b.topic, b.partition)
	var v *partition.Verification
	if err == nil {
		v, err = replica.Verify(b.header, p.req.Version >= implicitProduceVersion)
	}
	if v == nil && err == nil {
		return nil
	}
	return &verifying{replica: replica, header: b.header, verification: v, err: err}
}

// transactionalHeader returns the header of a transactional batch; ok is false for other batches.
func transactionalHeader(b []byte, version int16) (batch.Header, bool) {
	if checkBatch(b, version) != nil {
		return batch.Header{}, false
	}
	h, err := batch.ParseHeader(b)
	return h, err == nil && h.IsTransactional() && h.ProducerID >= 0
}

// addPartitions asks the coordinator to add or verify partitions. It retries for a moment while the
// producer's previous transaction is being completed.
func (p *producing) addPartitions(ctx context.Context, h batch.Header, partitions []metadata.TopicPartition) []error {
	errs := make([]error, len(partitions))
	if p.broker.Transactions == nil {
		for i := range errs {
			errs[i] = kerr.CoordinatorNotAvailable
		}
		return errs
	}
	left := make([]int, len(partitions)) // indexes of the partitions without a response yet
	for i := range left {
		left[i] = i
	}
	timers.FollowLeader(ctx, concurrentRetryMax, func() bool {
		asked := make([]metadata.TopicPartition, len(left))
		for k, i := range left {
			asked[k] = partitions[i]
		}
		answers := p.broker.Transactions.AddPartitions(ctx, *p.req.TransactionID, h.ProducerID, h.ProducerEpoch, asked,
			p.req.Version < implicitProduceVersion)
		var again []int
		for k, i := range left {
			errs[i] = answers[k]
			if errors.Is(answers[k], kerr.ConcurrentTransactions) && p.req.Version >= implicitProduceVersion {
				again = append(again, i)
			}
		}
		left = again
		return len(left) > 0
	})
	return errs
}

// verificationError converts a coordinator's error to one that producers of this version handle
// well. If they would not retry after the original error, they get NOT_ENOUGH_REPLICAS, after which
// they do, without looking for another leader.
func verificationError(err error, version int16) error {
	var known *kerr.Error
	switch {
	case err == nil:
		return nil
	case !errors.As(err, &known):
		return fmt.Errorf("%w: the transaction could not be verified: %w", kerr.NotEnoughReplicas, err)
	}
	switch known.Code {
	case kerr.ProducerFenced.Code:
		return fmt.Errorf("%w: %s", kerr.InvalidProducerEpoch, known.Message)
	case kerr.TransactionAbortable.Code:
		if version < abortableProduceVersion {
			return fmt.Errorf("%w: the partition is not in the transaction", kerr.InvalidTxnState)
		}
	case kerr.ConcurrentTransactions.Code:
		if version < implicitProduceVersion {
			return notVerified(known)
		}
	case kerr.NetworkException.Code, kerr.CoordinatorLoadInProgress.Code, kerr.CoordinatorNotAvailable.Code,
		kerr.NotCoordinator.Code, kerr.RequestTimedOut.Code:
		return notVerified(known)
	}
	return err
}

func notVerified(cause *kerr.Error) error {
	return fmt.Errorf("%w: the transaction could not be verified: %s", kerr.NotEnoughReplicas, cause.Message)
}

// topic returns a topic of the request, by name or id according to the request's version.
func (p *producing) topic(rt *kmsg.ProduceRequestTopic) (*metadata.Topic, error) {
	if p.req.Version >= 13 {
		return topicWithID(p.img, rt.TopicID)
	}
	return topicNamed(p.img, rt.Topic)
}
