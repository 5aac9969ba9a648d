package coordinator

import (
	"context"

	"balsa/log"
	"balsa/log/batch"
	"balsa/raft"
)

// Group is the part of *raft.Group that a shard uses.
type Group interface {
	// Propose is (*raft.Group).Propose.
	Propose(kind batch.Kind, payload []byte) Proposal
	// Leadership is (*raft.Group).Leadership.
	Leadership() raft.Leadership
	// Replay is (*raft.Group).Replay.
	Replay(fn func(batch.Batch) error) (start log.Offset, err error)
	// ConfirmLeadership is (*raft.Group).ConfirmLeadership.
	ConfirmLeadership(ctx context.Context, epoch log.Epoch) error
}

// Proposal is the part of *raft.Proposal that a shard uses.
type Proposal interface {
	// Done is closed when the outcome is known. A committed entry has been applied here by then.
	Done() <-chan struct{}
	// Wait returns the outcome as soon as it is known.
	Wait(ctx context.Context) error
}

type raftGroup struct{ *raft.Group }

func (g raftGroup) Propose(kind batch.Kind, payload []byte) Proposal {
	return g.Group.Propose(kind, payload)
}
