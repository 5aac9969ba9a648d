// Package share implements a share partition (KIP-932) as a pure state machine. For one partition
// and one share group it knows which records are undecided, which member has acquired which of them
// and until when, and how often each was delivered.
//
// It has two halves, like packages group and txn:
//   - Partition is the replicated state. It changes only by Apply of a Change, so it is the same on
//     every replica.
//   - Leader makes the decisions on the partition's leader. Its methods take a request, the time and
//     the group's Policy, and return a Change. They also apply the Change to the Leader's own copy
//     of the Partition, on which the next decision builds.
//
// The host replicates the Changes in the order of the decisions, and answers a request when its
// Change is committed. If replication of a Change fails, the Leader's copy is wrong: the host drops
// the Leader and makes a new one from the replicated Partition. Leader.Adopt keeps a large window
// from being in memory twice.
//
// A Partition is a window of offsets, from Start to End. All records below Start are decided
// (Kafka's share-partition start offset, SPSO). Records at or above End have not been looked at,
// and take no memory. Between Start and End every offset belongs to a Run. Neighbours in the same
// state form one Run, so a million records in one state take as much memory as one. Runs are packed
// into a few bytes each (chunk). The Partition also counts recent deliveries by key, for rates (Charge).
//
// The life of a record, with the Leader's methods that change its state:
//
//	Take                   from Available to Acquired, until the lock ends
//	Delay                  Available from a later time on
//	Skip                   from Available to Archived: purged, unwanted, or no record at all
//	Cancel                 to Archived; from Acquired only when the member does not accept it
//	Promote                Available at once
//	Acknowledge            from Acquired to Acknowledged; or it is released, or given up
//	Tick, ReleaseMember    from Acquired: released, because the lock or the session has ended
//	ExpireBelow            from Available: given up at the end of its retention
//	GiveUp                 from Available: its time to live is over, or the queue is full
//	GiveUpExhausted        from Available: given up, because the delivery limit was lowered
//	DeadLettersWritten     from Archiving to Archived
//
// A released record is Available again (Run.released). At the delivery limit it is given up: it
// becomes Archiving if the group has a dead-letter topic, else Archived (Run.givenUp).
//
// Guarantees:
//   - A record is delivered at least once. It is Acquired by one member at a time, until that member
//     acknowledges it, its lock ends, or the member's session ends.
//   - A decided record (Acknowledged or Archived) and an Archiving one are never delivered again.
//   - The Change that delivers a record also counts the delivery. So a record that kills every worker
//     reaches the delivery limit in spite of failovers.
//   - An acknowledgement that names its delivery (Ack.Delivery) has no effect on a later delivery.
//     There are two exceptions: a reset of the window starts the delivery counts anew, and the
//     counts stop at 32,767.
//
// The host selects the records that Take acquires. So order by key, fair queues, per-key limits and
// priorities are the promises of the broker's index, server/queue/lanes. The tests of this
// package acquire through that index.
//
// Times are in milliseconds since 1970. Locks and delays end in Tick only. After the end of its
// lock, a record can at most be accepted (Leader.Acknowledge). Other members get it only after the
// host has called Tick. If the clock is set, the host calls Reschedule.
//
// The package reads no clock, starts no goroutine and does no I/O. No type is safe for concurrent
// use, but a Clone is independent of its original. Policy limits the acquired records, and
// MaxChangeRuns the size of a Change. The host limits the size of the window.
package share
