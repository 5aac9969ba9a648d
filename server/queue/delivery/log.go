package delivery

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/raft"
)

// ErrLoading means that records are on their way from the archive. The partition calls Engine.WakeAll
// when they have come.
var ErrLoading = fmt.Errorf("%w: the records are being read from the archive", kerr.KafkaStorageError)

// Log is a replica's end of the partition's replicated log. An Engine calls these methods with its
// locks held, so they must not call the Engine. Their errors are Kafka's.
type Log interface {
	// Leadership returns the term in which this replica leads. It fails with
	// NOT_LEADER_OR_FOLLOWER if the replica does not lead, or is not ready yet.
	Leadership() (raft.Leadership, error)
	// LogStart returns the log start offset.
	LogStart() log.Offset
	// HighWatermark returns the offset after the last committed record.
	HighWatermark() log.Offset
	// ReadableEnd returns the offset after the last written record. With committed, it returns the
	// last stable offset: records after it may be lost, or belong to an open transaction.
	ReadableEnd(committed bool) log.Offset
	// Read reads batches from an offset up to another, about maxBytes but at least one batch. With
	// committed it also returns the aborted transactions among them. The caller releases the Slice.
	// The error may be ErrLoading.
	Read(from, to log.Offset, maxBytes int, committed bool) (log.Slice, []log.AbortedTxn, error)
	// Compacted returns false if no record can be missing between two others.
	Compacted() bool
	// HasSpace returns false if the disk is too full to write down deliveries.
	HasSpace() bool
	// Propose replicates an entry (batch.KindShare) that was decided in an epoch. If another leader
	// has begun since, the proposal fails. When the entry is committed, the partition passes it to
	// Engine.Apply.
	Propose(epoch log.Epoch, entry []byte) Proposal
	// ProposeBehind is Propose for a decision about records that were just proposed. The proposal
	// fails unless the log ends at offset end when the entry is written.
	ProposeBehind(epoch log.Epoch, end log.Offset, entry []byte) Proposal
}

// Proposal is an entry on its way into the log.
type Proposal interface {
	// Wait returns nil when the entry is committed and applied. Errors: NOT_LEADER_OR_FOLLOWER,
	// KAFKA_STORAGE_ERROR, or REQUEST_TIMED_OUT if ctx ends first.
	Wait(ctx context.Context) error
	// Settled says whether the outcome is known.
	Settled() bool
	// Failed says whether the outcome is known and is an error.
	Failed() bool
}
