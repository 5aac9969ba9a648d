// Package delivery delivers the records of a partition to share groups (KIP-932).
//
// An Engine belongs to one replica of a partition. Package lanes selects the next record, and
// package share decides what happens to it then. The Engine reads the records for them, replicates
// their decisions in the partition's log, and wakes the fetches that wait for records.
//
// # Words
//
// A share partition is the state of one share group on the partition. Every replica has the
// replicated state (replicatedState). The leader also has a copy that is ahead of it
// (sharePartition), and decides in that copy. A waiting fetch is a ShareFetch that found no records
// (WaitingFetch). A lock keeps a record for the member that acquired it (Kafka's acquisition lock).
// A standing fetch (standing.go) waits for the consumers to which the leader pushes.
// A piece is the batches of one read of the log. A group passes a record that its filter does not
// want: the record is discarded without a delivery.
//
// # The life of a record
//
//   - The group's index is fed the record (index.go), when a fetch or the background reads it.
//   - The index selects the record, and a fetch acquires it (acquisition.go). If a fetch waits
//     while the record is produced, HandOff acquires it at once.
//   - Acknowledge accepts, releases or rejects the record, or renews its lock.
//   - If the lock ends first, a timer makes the record available again (timerFired).
//   - If the record waits for too long, or the queue is full, enforce gives it up.
//   - If the record is given up, writeDeadLetters copies it to the dead-letter topic.
//
// Each decision is an entry in the partition's log, and its client is answered when the entry is
// committed. A new leader continues from the replicated state (Engine.restore).
//
// # Locks
//
// Code that needs several locks takes them in this order:
//
//	sharePartition.acquiring  held while records of a group are read, for a fetch or for its index
//	Engine.mu                 from a decision to its proposal, so that entries have the order of decisions
//	offer.mu                  the offer of a waiting fetch
//	replicatedState.mu, waitingFetches.mu, rightsCache.mu, openBatches.mu, Memory.mu
//
// HandOff is the exception: it takes Engine.mu before sharePartition.acquiring. It only tries to
// take the first three locks, and gives up if one of them is taken. So it cannot cause a deadlock,
// and producers do not wait for fetches. It also tries offer.mu while it holds waitingFetches.mu.
package delivery
