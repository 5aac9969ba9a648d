package coordinator

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/server/coordinator/group"
)

// CommitTransactional implements handler.Coordinator.
func (h *Host) CommitTransactional(
	ctx context.Context, client group.Client, req *kmsg.TxnOffsetCommitRequest, verify func(ctx context.Context, shard int32) error,
) kmsg.Response {
	c := newCall(req)
	if req.Group == "" {
		return c.errorResponse(kerr.InvalidGroupID)
	}
	id, s, err := h.shardOf(req.Group)
	if err != nil {
		return c.errorResponse(err)
	}
	v, err := s.beginVerification(req.ProducerID, req.ProducerEpoch)
	if err != nil {
		return c.errorResponse(err)
	}
	if !v.known {
		if err := verify(ctx, id); err != nil {
			s.abandonVerification(v)
			return c.errorResponse(verifyError(err, req.Version))
		}
	}
	s.commitTransactional(v, req, c)
	return c.wait(ctx, h.config.CommitTimeout)
}

const (
	// commitAbortable is the first version of TxnOffsetCommit whose clients know
	// TRANSACTION_ABORTABLE.
	commitAbortable = 4
	// commitImplicit is the first version that adds the group to the transaction itself (KIP-890).
	// Its clients retry after CONCURRENT_TRANSACTIONS.
	commitImplicit = 5
)

// verifyError converts an error of the transaction's coordinator to one that the group's
// coordinator may return.
func verifyError(err error, version int16) *kerr.Error {
	var known *kerr.Error
	if !errors.As(err, &known) {
		return kerr.CoordinatorNotAvailable
	}
	switch known {
	case kerr.TransactionAbortable:
		if version < commitAbortable {
			return kerr.InvalidTxnState
		}
	case kerr.ProducerFenced:
		// The same error as from a partition's leader, because the epoch is too old.
		return kerr.InvalidProducerEpoch
	case kerr.ConcurrentTransactions:
		if version < commitImplicit {
			return kerr.CoordinatorNotAvailable
		}
	case kerr.NotCoordinator, kerr.CoordinatorLoadInProgress:
		// The client has found the right coordinator of its group, and must not look for another.
		return kerr.CoordinatorNotAvailable
	}
	return known
}

// EndTransaction commits or drops the offsets that a producer's transaction has pending in a shard.
// It returns when the outcome is durable. Repeating it is no error.
//
// Temporary errors are NOT_COORDINATOR and COORDINATOR_LOAD_IN_PROGRESS, while this node does not
// coordinate the shard, and COORDINATOR_NOT_AVAILABLE, if the outcome is still unknown after
// CommitTimeout or when ctx ends. Final errors are INVALID_PRODUCER_EPOCH and
// TRANSACTION_COORDINATOR_FENCED. All of them may be wrapped.
func (h *Host) EndTransaction(ctx context.Context, shard int32, m group.Marker) error {
	if err := h.endTransaction(ctx, shard, m); err != nil {
		return fmt.Errorf("end the transaction of producer %d in coordinator shard %d: %w", m.ProducerID, shard, err)
	}
	return nil
}

func (h *Host) endTransaction(ctx context.Context, shard int32, m group.Marker) error {
	s := h.shard(shard)
	if s == nil {
		return kerr.NotCoordinator
	}
	outcome := make(chan *kerr.Error, 1)
	s.endTransaction(m, func(err *kerr.Error) { outcome <- err })
	if err := h.awaitOutcome(ctx, outcome); err != nil {
		return err
	}
	return nil
}

// awaitOutcome returns the outcome of a write. If it is still unknown after CommitTimeout or when
// ctx ends, the error is COORDINATOR_NOT_AVAILABLE.
func (h *Host) awaitOutcome(ctx context.Context, outcome <-chan *kerr.Error) *kerr.Error {
	timeout := time.NewTimer(h.config.CommitTimeout)
	defer timeout.Stop()
	select {
	case err := <-outcome:
		return err
	case <-timeout.C:
	case <-ctx.Done():
	}
	return kerr.CoordinatorNotAvailable
}

// verification is a group.Verification with the leader that began it.
type verification struct {
	*group.Verification
	leader *group.Leader
	known  bool // the transaction is known to be open, so there is nothing to verify
}

func (s *shard) beginVerification(producerID int64, epoch int16) (verification, *kerr.Error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.leader == nil {
		return verification{}, s.notLeadingError()
	}
	v, known := s.leader.BeginVerification(producerID, epoch)
	return verification{v, s.leader, known}, nil
}

func (s *shard) abandonVerification(v verification) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.leader == v.leader {
		s.leader.AbandonVerification(v.Verification)
	}
}

// commitTransactional decides a verified commit. It fails if the leader has changed since the
// verification, because the new leader may have missed the end of the transaction.
func (s *shard) commitTransactional(v verification, req *kmsg.TxnOffsetCommitRequest, c *call) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch s.leader {
	case nil:
		c.fail(s.notLeadingError())
	case v.leader:
		s.leader.CommitTransactional(time.Now(), v.Verification, req, c.reply)
		s.collectAndWake()
	default:
		c.fail(kerr.CoordinatorLoadInProgress) // this node began a new term meanwhile; the client retries
	}
}

func (s *shard) endTransaction(m group.Marker, done func(*kerr.Error)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.leader == nil {
		done(s.notLeadingError())
		return
	}
	// In an old state, the marker of the next transaction may look like a repeated one.
	confirmUnwritten(s, done, done, func(done func(*kerr.Error)) { s.leader.EndTransaction(time.Now(), m, done) })
	s.collectAndWake()
}
