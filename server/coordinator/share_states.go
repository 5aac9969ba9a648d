package coordinator

import (
	"context"

	"balsa/server/metadata"
	"balsa/server/queue/share"
)

// ShareStates reaches the share partitions of groups. They are kept by the leaders of the topics'
// partitions, which may be on any node. Methods may be called concurrently. They block until all
// partitions have answered or ctx ends, and return one result for each given partition, in the same
// order.
//
// An error wraps a *kerr.Error for the client, or is ctx's. UNKNOWN_TOPIC_OR_PARTITION and
// UNKNOWN_TOPIC_ID mean that the partition was deleted; any other failed call may be repeated. A
// change that returns no error is durable. Changes are idempotent. The epoch orders them: a change
// that arrives after one with a later epoch has no effect and fails with FENCED_STATE_EPOCH.
type ShareStates interface {
	// Initialize creates missing share partitions of a group. They start where the group's
	// share.auto.offset.reset says.
	Initialize(ctx context.Context, group string, epoch share.Epoch, partitions []metadata.TopicPartition) []error
	// Add is Initialize for partitions that were added to a topic which the group already reads.
	// They start at their first record, whatever share.auto.offset.reset says, so that the group
	// misses none.
	Add(ctx context.Context, group string, epoch share.Epoch, partitions []metadata.TopicPartition) []error
	// Delete removes share partitions of a group. It is no error if one does not exist. The error
	// is UNKNOWN_TOPIC_OR_PARTITION if this node does not know the topic's partition.
	Delete(ctx context.Context, group string, epoch share.Epoch, partitions []metadata.TopicPartition) []error
	// Alter moves the start of a group's share partitions and resets all delivery states. Missing
	// share partitions are created.
	Alter(ctx context.Context, group string, epoch share.Epoch, starts []ShareStart) []error
	// Describe returns the state of a group's share partitions. If decided is true, it includes the
	// records that were decided out of order.
	Describe(ctx context.Context, group string, decided bool, partitions []metadata.TopicPartition) []ShareState
	// Report is Describe with ShareState.Report, and without ShareState.Decided.
	Report(ctx context.Context, group string, partitions []metadata.TopicPartition) []ShareState
}

// MaxDecidedRanges bounds ShareState.Decided.
const MaxDecidedRanges = 10_000

// ShareStart is a new start offset for a share partition.
type ShareStart struct {
	metadata.TopicPartition

	Offset int64 // -1: the end of the partition; -2: its first record
}

// ShareState is the state of a group's share partition.
type ShareState struct {
	Start         int64 // share-partition start offset; -1 if there is no share partition
	LeaderEpoch   int32
	Lag           int64 // records that are not acknowledged yet; -1 if unknown
	InFlight      int64 // acquired records
	Delayed       int64 // records whose delivery is delayed
	DeadLettering int64 // records that are being written to the dead-letter topic
	// Decided are the records after Start that will not be delivered again, in at most
	// MaxDecidedRanges ranges.
	Decided []share.Range
	// Report says why records wait: the value of tagged.Report. It is empty unless it was asked for.
	Report string
	Err    error
}
