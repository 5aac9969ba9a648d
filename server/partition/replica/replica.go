// Package replica shows a partition or a coordinator shard to the parts that archive it.
package replica

import (
	"context"
	"errors"
	"slices"
	"time"

	"balsa/internal/wire"
	"balsa/log"
	"balsa/raft"
	"balsa/server/partition/catalog"
)

// Leader is a replica that was the ready leader of its group a moment ago.
type Leader struct {
	ID    raft.GroupID
	Name  string // such as orders-3
	Epoch log.Epoch
	Group *raft.Group
	Log   *log.Log
	Bell  *Bell
	// View returns the present state of a partition. It is nil for a coordinator shard.
	View func() View
}

// View is the state of a partition.
type View struct {
	Catalog  *catalog.Catalog
	LogStart log.Offset
	// Stable is the last stable offset. All records below it are committed, and their transactions
	// have ended.
	Stable log.Offset
	// Dropped is the offset below which compaction may have removed tombstones.
	Dropped log.Offset
	// Unsettled says that the Policy may change without a ring of the Bell.
	Unsettled bool
	Policy
}

// Policy is the part of a topic's configuration that concerns the archive.
type Policy struct {
	Tiered       bool // remote.storage.enable
	CopyDisabled bool // remote.log.copy.disable
	// DeleteArchived says that tiering was switched off with remote.log.delete.on.disable.
	DeleteArchived bool
	Compacted      bool
	LocalAge       time.Duration // local.retention.ms; negative: no bound
	LocalBytes     int64         // local.retention.bytes; negative: no bound
	DeleteDelay    time.Duration // file.delete.delay.ms
}

// Folder returns the folder of the partition's segments.
func (l *Leader) Folder() catalog.Folder { return catalog.FolderOf(l.ID.Topic, l.ID.Partition) }

// Propose proposes a change of the catalog. It fails if another epoch has begun, so a deposed
// leader changes nothing.
func (l *Leader) Propose(c catalog.Change) *raft.Proposal {
	return l.Group.ProposeIn(l.Epoch, c.Kind(), wire.Append(nil, &c))
}

// Change is Propose, and waits until the change is applied.
func (l *Leader) Change(ctx context.Context, c catalog.Change) error { return l.Propose(c).Wait(ctx) }

// MovedOn reports whether an error is no fault: the partition got another leader during the work,
// or has deleted the entries.
func MovedOn(err error) bool {
	return slices.ContainsFunc([]error{
		raft.ErrNotLeader, raft.ErrLeadershipLost, raft.ErrClosed, log.ErrClosed, log.ErrOffsetOutOfRange, log.ErrIndexNotFound,
	}, func(passing error) bool { return errors.Is(err, passing) })
}

// EndsBefore reports whether the group certainly has no record just below an offset. A deposed
// leader may lack records, so it first confirms the leadership.
func (l *Leader) EndsBefore(ctx context.Context, next log.Offset) bool {
	return l.Log.NextOffset() < next && l.Group.ConfirmLeadership(ctx, l.Epoch) == nil
}
