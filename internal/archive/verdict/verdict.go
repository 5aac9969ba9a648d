// Package verdict has the types with which a restore makes the groups of a cluster agree. Their
// backups end at the same time only as far as the clocks of the nodes agreed, and no node was late.
package verdict

import "balsa/log/batch"

// Outcome is the end of a transaction that is open in a partition, or in a group's offsets.
type Outcome int

// The outcomes.
const (
	Abort   Outcome = iota // its coordinator has aborted it, or does not know it
	Commit                 // its coordinator has committed it, and will send no marker any more
	Pending                // its coordinator will send a marker
)

// Judge returns the outcome of a producer's open transaction.
type Judge func(producerID int64, epoch int16) Outcome

// End returns the log end offset and the last leader epoch of a restored partition.
type End func(topic [16]byte, partition int32) (batch.Offset, batch.Epoch)
