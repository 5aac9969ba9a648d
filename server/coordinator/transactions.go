package coordinator

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/parts"
	"balsa/server/coordinator/group"
	"balsa/server/coordinator/txn"
	"balsa/server/metadata"
)

// handleTransactions answers the requests of transactional producers, and those about transactions.
func (h *Host) handleTransactions(ctx context.Context, client group.Client, req kmsg.Request) kmsg.Response {
	switch req := req.(type) {
	case *kmsg.InitProducerIDRequest:
		return h.initProducerID(ctx, req)
	case *kmsg.AddPartitionsToTxnRequest:
		return h.addPartitionsToTxn(ctx, req)
	case *kmsg.AddOffsetsToTxnRequest:
		return h.addOffsetsToTxn(ctx, req)
	case *kmsg.EndTxnRequest:
		return h.askTransaction(ctx, req.TransactionalID, req)
	case *kmsg.ListTransactionsRequest:
		return h.listTransactions(ctx, req)
	case *kmsg.DescribeTransactionsRequest:
		return askEach(req, req.TransactionalIDs, func(id string, one kmsg.Request) kmsg.Response { return h.askTransaction(ctx, id, one) })
	}
	panic(fmt.Sprintf("not a request to a coordinator: %s of %s", kmsg.NameForKey(req.Key()), client.ID))
}

// initProducerID answers InitProducerId. The coordinator may need a new producer id, so it waits
// until one is available.
func (h *Host) initProducerID(ctx context.Context, req *kmsg.InitProducerIDRequest) kmsg.Response {
	if _, _, err := h.shardOf(*req.TransactionalID); err == nil {
		waiting, cancel := context.WithTimeout(ctx, h.config.CommitTimeout)
		h.config.ProducerIDs.Await(waiting)
		cancel()
	}
	return h.askTransaction(ctx, *req.TransactionalID, req)
}

// askTransaction answers a request about one transactional id.
func (h *Host) askTransaction(ctx context.Context, id string, req kmsg.Request) kmsg.Response {
	c := newCall(req)
	if _, s, err := h.shardOf(id); err != nil {
		c.fail(err)
	} else {
		s.handleTransaction(c)
	}
	return c.wait(ctx, h.config.CommitTimeout)
}

// handleTransaction answers a request, or fails it if this node does not coordinate.
func (s *shard) handleTransaction(c *call) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.txn == nil {
		c.fail(s.notLeadingError())
		return
	}
	decide := func(reply func(kmsg.Response)) { s.txn.Handle(time.Now(), c.req, reply) }
	switch c.req.(type) {
	case *kmsg.ListTransactionsRequest, *kmsg.DescribeTransactionsRequest:
		decide(c.reply)
	default: // a refusal from an old state would end a producer for good
		confirmUnwritten(s, c.reply, c.fail, decide)
	}
	s.collectAndWake()
}

// completed is called when all markers of a transaction are written. It has no effect if the leader
// has changed.
func (s *shard) completed(by *txn.Leader, transactionalID string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.txn == by {
		by.Completed(time.Now(), transactionalID)
		s.collectAndWake()
	}
}

// listTransactions lists the transactions of all shards that this node coordinates, see listGroups.
func (h *Host) listTransactions(ctx context.Context, req *kmsg.ListTransactionsRequest) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.ListTransactionsResponse)
	resp.TransactionStates = []kmsg.ListTransactionsResponseTransactionState{}
	anyID := *req
	anyID.TransactionalIDPattern = nil // see keepMatching
	for _, s := range h.allShards() {
		c := newCall(&anyID)
		s.handleTransaction(c)
		part := c.wait(ctx, h.config.CommitTimeout).(*kmsg.ListTransactionsResponse)
		switch part.ErrorCode {
		case 0:
			resp.UnknownStateFilters = part.UnknownStateFilters // every shard returns the same list
			resp.TransactionStates = append(resp.TransactionStates, part.TransactionStates...)
		case kerr.NotCoordinator.Code:
		default:
			return part
		}
	}
	if expression := req.TransactionalIDPattern; expression != nil && *expression != "" {
		h.keepMatching(ctx, *expression, resp)
	}
	return resp
}

// addFenced is the first version of AddPartitionsToTxn and AddOffsetsToTxn whose clients know
// PRODUCER_FENCED.
const addFenced = 2

// addOffsetsToTxn answers AddOffsetsToTxn. It adds the group's shard to the transaction, as a
// partition of metadata.CoordinatorTopic.
func (h *Host) addOffsetsToTxn(ctx context.Context, req *kmsg.AddOffsetsToTxnRequest) kmsg.Response {
	shard := h.Shard(req.Group)
	if shard < 0 {
		return parts.Refuse(req, kerr.CoordinatorNotAvailable)
	}
	errs := h.AddPartitions(ctx, AddPartitions{
		TransactionalID: req.TransactionalID, ProducerID: req.ProducerID, Epoch: req.ProducerEpoch,
		Partitions: []metadata.TopicPartition{{Topic: metadata.CoordinatorTopic, Partition: shard}},
		Metadata:   h.config.Image().Version,
	})
	resp := req.ResponseKind().(*kmsg.AddOffsetsToTxnResponse)
	resp.ErrorCode = addError(errs[0], req.Version)
	return resp
}

func addError(err *kerr.Error, version int16) int16 {
	switch {
	case err == nil:
		return 0
	case err == kerr.ProducerFenced && version < addFenced:
		return kerr.InvalidProducerEpoch.Code
	}
	return err.Code
}
