package handler

import (
	"context"
	"sync/atomic"
	"time"

	"balsa/internal/invariant"
	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/mirroring"
	"balsa/protocol/rules/queueing"
	"balsa/raft"
	"balsa/server/metadata"
	"balsa/server/partition"
	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

// Partitions finds the replicas on this node. LocalPartitions returns it for a *partition.Manager.
type Partitions interface {
	// Get returns kerr.UnknownTopicOrPartition, or kerr.NotLeaderForPartition if this node has no
	// replica. Either may be wrapped.
	Get(topic metadata.TopicID, partition int32) (Replica, error)
	// Size returns the size of this node's replica of a partition, also of internal topics; ok is
	// false if there is none.
	Size(topic metadata.TopicID, partition int32) (bytes int64, ok bool)
	NewWaiter(minBytes int64, readCommitted bool) Waiter
	// ResetWaiter is partition.Waiter.Reset for a Waiter of NewWaiter.
	ResetWaiter(w Waiter, minBytes int64, readCommitted bool)
	// NewWaitingFetch returns a Waiter for the methods of SharePartitions. Its member has been idle since
	// idleSince.
	NewWaitingFetch(minBytes int64, idleSince time.Time) WaitingFetch
}

// Replica is a replica of a partition on this node: the methods of *partition.Partition that
// handlers use. They are described there.
type Replica interface {
	Elected() bool
	AwaitReady(ctx context.Context)
	MinInsyncReplicas() int
	Verify(h batch.Header, epochBump bool) (*partition.Verification, error)
	Release(h batch.Header, v *partition.Verification)
	Produce(from partition.Sender, b batch.Batch, v *partition.Verification) (Append, error)
	WriteMirror(w mirroring.Write, records []byte) (Append, error)
	MirrorState() (mirroring.State, error)
	LogStart() log.Offset      // -1: unknown
	Inspector() QueueInspector // nil if the replica cannot be part of a queue
	Producers() []partition.ProducerState
	KnowsProducer(id int64) bool
	HasUpTo(node raft.NodeID, o log.Offset) bool
	Fetch(a partition.FetchArgs) (partition.Fetched, error)
	Changes() *atomic.Uint64 // nil: they are not counted
	Watch(w Waiter, known log.Offset)
	Unwatch(w Waiter)
	ListOffset(timestamp int64, currentEpoch log.Epoch, readCommitted bool) (log.TimestampedOffset, error)
	EpochEnd(currentEpoch, epoch log.Epoch) (log.Epoch, log.Offset, error)
	DeleteRecords(ctx context.Context, before log.Offset) (log.Offset, error)
	SharePartitions
}

// SharePartitions are the share partitions (KIP-932) that share groups have on a replica: the methods
// of *delivery.Engine that handlers use. They are described there.
type SharePartitions interface {
	ShareAcquire(a delivery.AcquireArgs) (ShareAcquiring, error) // nil, nil: no records are available
	ShareAcknowledge(a delivery.AcknowledgeArgs) (ShareChange, error)
	ShareRelease(group, member string)
	ShareWatch(w Waiter, group string)
	ShareUnwatch(w Waiter, group string, done bool)
	ShareHanded(w Waiter) ShareAcquiring // nil: none
	ShareReturn(group, member string, a ShareAcquiring)
	ShareUrgent(group string) bool
	FollowedBacklog(group string) int64
}

// QueueInspector answers the tagged fields of ListOffsets, with Partition.LastTick and Engine.States.
type QueueInspector interface {
	LastTick(producer int64) (last time.Time, leads bool)
	States(q queueing.StateQuery) (queueing.States, error)
}

// ShareAcquiring is *delivery.Delivery.
type ShareAcquiring interface {
	Taken() (records, bytes int)
	Acquired() []share.Acquisition
	Alone() bool
	Wait(ctx context.Context) (delivery.Records, error)
}

// ShareChange is *delivery.Decision.
type ShareChange interface {
	Wait(ctx context.Context) error
	Purged() int64
}

// Append is *partition.Append.
type Append interface {
	Wait(ctx context.Context) (partition.Produced, error)
	Settled() bool
}

// Waiter wakes a fetch that waits for records. It is a *partition.Waiter, or a
// *delivery.WaitingFetch for a share group.
type Waiter interface {
	C() <-chan struct{}
	Wake()
}

// WaitingFetch is *delivery.WaitingFetch.
type WaitingFetch interface {
	Waiter
	Offer(a delivery.AcquireArgs)
	Withdraw()
}

// LocalPartitions returns the replicas of m for Broker.Partitions.
func LocalPartitions(m *partition.Manager) Partitions { return localPartitions{m} }

type localPartitions struct{ manager *partition.Manager }

func (l localPartitions) Get(topic metadata.TopicID, p int32) (Replica, error) {
	found, err := l.manager.Get(topic, p)
	if err != nil {
		return nil, err
	}
	if !found.Leads() {
		l.manager.Hurry(topic, p)
	}
	return localReplica{found}, nil
}

func (l localPartitions) Size(topic metadata.TopicID, p int32) (bytes int64, ok bool) {
	return l.manager.Size(topic, p)
}

func (localPartitions) NewWaiter(minBytes int64, readCommitted bool) Waiter {
	return partition.NewWaiter(minBytes, readCommitted)
}

func (localPartitions) ResetWaiter(w Waiter, minBytes int64, readCommitted bool) {
	partitionWaiter(w).Reset(minBytes, readCommitted)
}

func (localPartitions) NewWaitingFetch(minBytes int64, idleSince time.Time) WaitingFetch {
	f := delivery.NewWaitingFetch(make(chan struct{}, 1), minBytes)
	f.SetIdleSince(idleSince)
	return f
}

type localReplica struct{ *partition.Partition }

func (r localReplica) Produce(from partition.Sender, b batch.Batch, v *partition.Verification) (Append, error) {
	a, err := r.Partition.Produce(from, b, v)
	if err != nil {
		return nil, err // not a nil *partition.Append in a non-nil interface
	}
	return a, nil
}

func (r localReplica) WriteMirror(w mirroring.Write, records []byte) (Append, error) {
	a, err := r.Partition.WriteMirror(w, records)
	if err != nil {
		return nil, err
	}
	return a, nil
}

func (r localReplica) LogStart() log.Offset {
	start, _, _ := r.Offsets()
	return start
}

func (r localReplica) Inspector() QueueInspector { return r }

func (r localReplica) States(q queueing.StateQuery) (queueing.States, error) {
	return r.Delivery().States(q)
}

func (r localReplica) Watch(w Waiter, known log.Offset) {
	r.Partition.Watch(partitionWaiter(w), known)
}
func (r localReplica) Unwatch(w Waiter) { r.Partition.Unwatch(partitionWaiter(w)) }

func (r localReplica) ShareAcquire(a delivery.AcquireArgs) (ShareAcquiring, error) {
	taken, err := r.Delivery().Acquire(a)
	if taken == nil || err != nil {
		return nil, err // not a nil *delivery.Delivery in a non-nil interface
	}
	return taken, nil
}

func (r localReplica) ShareUrgent(group string) bool { return r.Delivery().Urgent(group) }

func (r localReplica) FollowedBacklog(group string) int64 { return r.Delivery().FollowedBacklog(group) }

func (r localReplica) ShareAcknowledge(a delivery.AcknowledgeArgs) (ShareChange, error) {
	c, err := r.Delivery().Acknowledge(a)
	if err != nil {
		return nil, err
	}
	return c, nil
}

func (r localReplica) ShareRelease(group, member string) { r.Delivery().Release(group, member) }

func (r localReplica) ShareWatch(w Waiter, group string) {
	r.Delivery().Watch(waitingFetch(w), group)
}

func (r localReplica) ShareUnwatch(w Waiter, group string, done bool) {
	r.Delivery().Unwatch(waitingFetch(w), group, done)
}

func (r localReplica) ShareHanded(w Waiter) ShareAcquiring {
	if handed := r.Delivery().HandedTo(waitingFetch(w)); handed != nil {
		return handed
	}
	return nil
}

func (r localReplica) ShareReturn(group, member string, a ShareAcquiring) {
	d, ok := a.(*delivery.Delivery)
	invariant.Check(ok, "acquisition of another kind: %T", a)
	r.Delivery().Return(group, member, d)
}

func waitingFetch(w Waiter) *delivery.WaitingFetch {
	f, ok := w.(*delivery.WaitingFetch)
	invariant.Check(ok, "waiter of another kind: %T", w)
	return f
}

func partitionWaiter(w Waiter) *partition.Waiter {
	pw, ok := w.(*partition.Waiter)
	invariant.Check(ok, "waiter of another kind: %T", w)
	return pw
}
