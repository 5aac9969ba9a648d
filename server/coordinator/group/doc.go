// Package group implements Kafka's group coordinator as a pure state machine. It serves:
//   - classic groups (JoinGroup, SyncGroup, Heartbeat, LeaveGroup)
//   - consumer groups (ConsumerGroupHeartbeat, KIP-848)
//   - share groups (ShareGroupHeartbeat, KIP-932)
//   - streams groups (StreamsGroupHeartbeat, KIP-1071)
//   - committed offsets, with and without transactions
//
// It has two halves. State is the durable state of a coordinator shard. It changes only by Replay
// of records, so it is the same on every replica. Leader exists on the shard's leader only, and
// makes the decisions. It also has the timers and the waiting requests, which are not durable. It
// takes a request and the time, and either responds at once or returns records to be written. The
// host replicates the records, replays them into State, and calls Write.Done, on which the Leader
// responds.
//
// A new Leader starts from State, as in Kafka. A classic group with members is Stable in the
// generation of its last completed rebalance, and every member gets a full session timeout.
//
// The share partitions of share groups are on the partitions' leaders. The Leader stores the
// intended state of a share partition, and then asks the host with a ShareTask to bring it about.
//
// The package reads no clock, starts no goroutine and does no I/O. Neither type is safe for
// concurrent use: package coordinator guards them.
package group
