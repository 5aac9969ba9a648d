package coordinator

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/coordinator/txn"
	"balsa/server/metadata"
)

// AddPartitions is a request to a transaction's coordinator: add partitions to the transaction, or
// only verify that they are in it.
type AddPartitions struct {
	TransactionalID string
	ProducerID      int64
	Epoch           int16
	Partitions      []metadata.TopicPartition
	VerifyOnly      bool
	Version         int8   // transaction version, see txn.AddPartitions
	Metadata        uint64 // Image.Version by which the partitions are known
}

// AddPartitions adds partitions to a producer's transaction, and begins the transaction if there is
// none. It returns when the partitions are stored, with one error or nil for each of them. The
// error is NOT_COORDINATOR if this node does not lead the shard of the transactional id.
func (h *Host) AddPartitions(ctx context.Context, req AddPartitions) []*kerr.Error {
	_, s, err := h.shardOf(req.TransactionalID)
	if err != nil {
		return repeatError(err, len(req.Partitions))
	}
	partitions := make([]txn.Partition, len(req.Partitions))
	for i, p := range req.Partitions {
		partitions[i] = txn.Partition{Topic: p.Topic, Partition: p.Partition}
	}
	outcome := make(chan *kerr.Error, 1)
	if req.VerifyOnly {
		errs := s.verifyPartitions(req, partitions, func(err *kerr.Error) { outcome <- err })
		if err := h.awaitOutcome(ctx, outcome); err != nil {
			return repeatError(err, len(req.Partitions))
		}
		return errs
	}
	s.addPartitions(req, partitions, func(err *kerr.Error) { outcome <- err })
	return repeatError(h.awaitOutcome(ctx, outcome), len(req.Partitions))
}

func (s *shard) addPartitions(req AddPartitions, partitions []txn.Partition, reply func(*kerr.Error)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.txn == nil {
		reply(s.notLeadingError())
		return
	}
	confirmUnwritten(s, reply, reply, func(reply func(*kerr.Error)) {
		s.txn.AddPartitions(time.Now(), txn.AddPartitions{
			TransactionalID: req.TransactionalID, ProducerID: req.ProducerID, Epoch: req.Epoch, Partitions: partitions,
			Version: req.Version, Metadata: req.Metadata,
		}, reply)
	})
	s.collectAndWake()
}

// verifyPartitions returns an error or nil for each partition. The result counts only if confirmed
// is called with nil: a successor may have ended the transaction, and nobody would end it again.
func (s *shard) verifyPartitions(req AddPartitions, partitions []txn.Partition, confirmed func(*kerr.Error)) []*kerr.Error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.txn == nil {
		confirmed(s.notLeadingError())
		return nil
	}
	s.confirm(confirmed)
	errs, err := s.txn.VerifyPartitions(req.TransactionalID, req.ProducerID, req.Epoch, partitions)
	if err != nil {
		return repeatError(err, len(partitions))
	}
	return errs
}

func repeatError(err *kerr.Error, n int) []*kerr.Error {
	errs := make([]*kerr.Error, n)
	for i := range errs {
		errs[i] = err
	}
	return errs
}

const (
	// addBatched is the first version of AddPartitionsToTxn with several transactions and with
	// verification. Kafka's clients send earlier versions. Its brokers send this one to each other.
	addBatched = 4
	// addAbortable is the first version whose senders know TRANSACTION_ABORTABLE.
	addAbortable = 5
	// addVersion is the transaction version that a batched request implies (KIP-890).
	addVersion = 2
	// addTransactionsAtOnce bounds the transactions of one request that are worked on at the same
	// time.
	addTransactionsAtOnce = 64
)

// addPartitionsToTxn answers AddPartitionsToTxn.
func (h *Host) addPartitionsToTxn(ctx context.Context, req *kmsg.AddPartitionsToTxnRequest) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.AddPartitionsToTxnResponse)
	if req.Version < addBatched {
		one := kmsg.NewAddPartitionsToTxnRequestTransaction()
		one.TransactionalID, one.ProducerID, one.ProducerEpoch = req.TransactionalID, req.ProducerID, req.ProducerEpoch
		for _, t := range req.Topics {
			topic := kmsg.NewAddPartitionsToTxnRequestTransactionTopic()
			topic.Topic, topic.Partitions = t.Topic, t.Partitions
			one.Topics = append(one.Topics, topic)
		}
		for _, t := range h.addToTransaction(ctx, one, req.Version) {
			topic := kmsg.NewAddPartitionsToTxnResponseTopic()
			topic.Topic = t.Topic
			for _, p := range t.Partitions {
				partition := kmsg.NewAddPartitionsToTxnResponseTopicPartition()
				partition.Partition, partition.ErrorCode = p.Partition, p.ErrorCode
				topic.Partitions = append(topic.Partitions, partition)
			}
			resp.Topics = append(resp.Topics, topic)
		}
		return resp
	}
	resp.Transactions = make([]kmsg.AddPartitionsToTxnResponseTransaction, len(req.Transactions))
	var wg sync.WaitGroup
	slots := make(chan struct{}, addTransactionsAtOnce)
	for i := range req.Transactions {
		rt, st := &req.Transactions[i], &resp.Transactions[i]
		*st = kmsg.NewAddPartitionsToTxnResponseTransaction()
		st.TransactionalID = rt.TransactionalID
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			st.Topics = h.addToTransaction(ctx, *rt, req.Version)
		})
	}
	wg.Wait()
	return resp
}

// addToTransaction adds all of the given partitions to one transaction, or none. If a partition
// does not exist, the others are answered with OPERATION_NOT_ATTEMPTED.
func (h *Host) addToTransaction(
	ctx context.Context, rt kmsg.AddPartitionsToTxnRequestTransaction, version int16,
) []kmsg.AddPartitionsToTxnResponseTransactionTopic {
	image := h.config.Image()
	add := AddPartitions{
		TransactionalID: rt.TransactionalID, ProducerID: rt.ProducerID, Epoch: rt.ProducerEpoch,
		VerifyOnly: rt.VerifyOnly, Metadata: image.Version,
	}
	if version >= addBatched {
		add.Version = addVersion
	}
	var unknown []*kerr.Error
	missing := false
	for _, t := range rt.Topics {
		for _, p := range t.Partitions {
			tp, ok := namedPartition(image, t.Topic, p)
			err := kerr.OperationNotAttempted
			switch {
			case !ok:
				err, missing = kerr.UnknownTopicOrPartition, true
			case tp.Topic == metadata.CoordinatorTopic:
				err, missing = kerr.InvalidTopicException, true // AddOffsetsToTxn adds those
			}
			add.Partitions, unknown = append(add.Partitions, tp), append(unknown, err)
		}
	}
	errs := unknown
	if !missing {
		errs = h.AddPartitions(ctx, add)
	}
	topics := make([]kmsg.AddPartitionsToTxnResponseTransactionTopic, 0, len(rt.Topics))
	for _, t := range rt.Topics {
		topic := kmsg.NewAddPartitionsToTxnResponseTransactionTopic()
		topic.Topic = t.Topic
		for _, p := range t.Partitions {
			partition := kmsg.NewAddPartitionsToTxnResponseTransactionTopicPartition()
			partition.Partition, partition.ErrorCode = p, addError(verifyOnlyError(errs[0], version), version)
			topic.Partitions, errs = append(topic.Partitions, partition), errs[1:]
		}
		topics = append(topics, topic)
	}
	return topics
}

func verifyOnlyError(err *kerr.Error, version int16) *kerr.Error {
	if err == kerr.TransactionAbortable && version < addAbortable {
		return kerr.InvalidTxnState
	}
	return err
}

// namedPartition finds a partition by its topic's name.
func namedPartition(image *metadata.Image, topic string, partition int32) (metadata.TopicPartition, bool) {
	t := image.Topic(topic)
	if t == nil || partition < 0 || int(partition) >= len(t.Partitions) {
		return metadata.TopicPartition{}, false
	}
	return metadata.TopicPartition{Topic: t.ID, Partition: partition}, true
}
