package coordinator

import (
	"errors"
	"fmt"

	"balsa/log"
	"balsa/log/batch"
	"balsa/raft"
	"balsa/server/coordinator/txn"
	"balsa/server/coordinator/verdict"
)

// Rebuild is the state of a shard while it is restored from a backup. It is a backup.Sink.
type Rebuild struct{ state *state }

// NewRebuild begins with a snapshot; nil is the empty state.
func NewRebuild(snapshot []byte) (*Rebuild, error) {
	s := newState()
	return &Rebuild{s}, s.restore(snapshot)
}

// Begin implements backup.Sink.
func (*Rebuild) Begin(log.Index, log.Offset, log.Epoch) error { return nil }

// Append implements backup.Sink.
func (r *Rebuild) Append(entries []batch.Batch) error {
	for _, b := range entries {
		if h := b.Header(); h.Kind == batch.KindData {
			if err := r.state.apply(b, h.Epoch); err != nil {
				return fmt.Errorf("coordinator entry at offset %d: %w", h.BaseOffset, err)
			}
		}
	}
	return nil
}

// Truncate implements backup.Sink. A shard fsyncs every entry, so its backup never goes back.
func (*Rebuild) Truncate(log.Index) error {
	return errors.New("the backup of a coordinator shard has two different entries with one index")
}

// Judges returns the judge of open transactions for each partition and shard, by the transactions
// of all shards. It first aborts the transactions that their producers had not ended.
func Judges(shards []*Rebuild) func(raft.GroupID) verdict.Judge {
	var known []func(txn.Partition, int64, int16) verdict.Outcome
	for _, s := range shards {
		s.state.txn.AbortOngoing()
		known = append(known, s.state.txn.Outcomes())
	}
	return func(id raft.GroupID) verdict.Judge {
		return func(producerID int64, epoch int16) verdict.Outcome {
			for _, outcome := range known {
				if o := outcome(txn.Partition{Topic: id.Topic, Partition: id.Partition}, producerID, epoch); o != verdict.Abort {
					return o
				}
			}
			return verdict.Abort
		}
	}
}

// Finish returns the shard's snapshot. See group.State.Reconcile.
func (r *Rebuild) Finish(judge verdict.Judge, end verdict.End) []byte {
	r.state.group.Reconcile(judge, end)
	return r.state.snapshot()
}
