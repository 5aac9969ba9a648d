// Package txn is Kafka's transaction coordinator as a pure state machine (KIP-98, KIP-360,
// KIP-890). It keeps the producer id and epoch of each transactional id and the partitions of its
// open transaction, and it ends transactions.
//
// Like package group it has two halves. State is durable: it changes only by Replay of records, so
// every replica of a coordinator shard has the same State. Leader exists on the shard's leader only
// and is kept in memory: requests that wait, records that are being written, deadlines. It takes a
// request and the time, replies, and returns the records to write (Write). After the host has
// replicated and replayed them it calls Write.Done.
//
// A transaction ends in two steps:
//
//   - The decision is written as a record with status PrepareCommit or PrepareAbort. From then on
//     the outcome is fixed, and the client gets its answer.
//   - The Leader asks the host to write a marker to every partition of the transaction
//     (Completion). When all markers are written (Leader.Completed), a record with status
//     CompleteCommit or CompleteAbort follows.
//
// A new leader completes every prepared transaction and aborts every transaction that is past its
// timeout, so no transaction stays open for ever.
//
// The package reads no clock, starts no goroutine and does no I/O. State and Leader are not safe
// for concurrent use; package coordinator guards them.
package txn
