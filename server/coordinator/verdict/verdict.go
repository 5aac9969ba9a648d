// Package verdict has the types with which a restore or a recovery makes the groups of a cluster agree.
// Their backups, or their surviving replicas, need not end at the same moment.
package verdict

import "balsa/log/batch"

// Outcome is the end of a transaction that is open in a partition, or in a group's offsets.
type Outcome int

// The outcomes. Of the answers of several coordinator shards, the highest counts.
const (
	Abort   Outcome = iota // its coordinator has aborted it, or does not know it
	Commit                 // its coordinator has committed it, and will send no marker any more
	Pending                // its coordinator will send a marker
)

// Judge returns the outcome of a producer's open transaction.
type Judge func(producerID int64, epoch int16) Outcome

// End returns the log end offset and the last leader epoch of a restored partition.
type End func(topic [16]byte, partition int32) (batch.Offset, batch.Epoch)

// Producer is a transactional producer as a partition or a coordinator shard knows it.
type Producer struct {
	Topic            [16]byte `json:"topic"`
	Partition        int32    `json:"partition"`
	ID               int64    `json:"id"`
	Epoch            int16    `json:"epoch"`
	CoordinatorEpoch int32    `json:"coordinator_epoch"`
	Open             bool     `json:"open"`
	Mark             int64    `json:"mark"` // differs between two transactions with one epoch
}
