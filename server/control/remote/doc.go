// Package remote reaches the leader of a partition or a coordinator shard, on whichever node it is.
// Each file has the sender, the message and the receiver of one service of package peer. A call to
// the own node takes the same way, but is not encoded. All types are safe for concurrent use.
//
// The entry points are:
//   - Markers.Complete, when a coordinator has decided a transaction. MarkerWriter receives the
//     markers.
//   - Transactions.AddPartitions, when a partition gets the first records of a transaction.
//   - ShareStates, when a coordinator creates, changes or describes a share group's partitions.
//   - DeadLetters.WriteDeadLetters, when a share group has given up records.
//   - Queues.Run, which asks all coordinators for their offsets, and deletes acknowledged records.
//   - Extents.All, which asks all leaders for their offsets.
//
// The coordinator and the partitions need Markers, ShareStates and DeadLetters, so these are
// created first. Serve then registers all receivers, and returns the other senders.
package remote
