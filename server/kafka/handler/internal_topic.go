package handler

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/memory"
	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/mirroring"
	"balsa/raft"
	"balsa/server/coordinator/group"
	"balsa/server/coordinator/offsets"
	"balsa/server/metadata"
	"balsa/server/partition"
	"balsa/server/queue/delivery"
)

// internalReplica is a coordinator shard as a partition of __consumer_offsets, on the shard's
// leader. Clients read it like a compacted topic that begins at offset 0 (see package offsets).
// They cannot write to it.
type internalReplica struct {
	broker *Broker
	topic  *metadata.Topic
	number int32
}

var _ Replica = internalReplica{}

// leader returns the shard's leadership, or an error if another broker leads the shard.
// currentEpoch is the leader epoch that the client knows, or -1 (KIP-320).
func (r internalReplica) leader(currentEpoch log.Epoch) (raft.Leadership, error) {
	l := r.broker.Metadata.Leader(r.topic.ID, r.number)
	switch {
	case currentEpoch >= 0 && currentEpoch < l.Epoch:
		return l, kerr.FencedLeaderEpoch
	case currentEpoch > l.Epoch:
		return l, kerr.UnknownLeaderEpoch
	case l.Leader != r.broker.Node:
		return l, kerr.NotLeaderForPartition
	}
	return l, nil
}

func (r internalReplica) refused(what string) error {
	return fmt.Errorf("%w: cannot %s internal topic %s", kerr.InvalidTopicException, what, r.topic.Name)
}

func (internalReplica) KnowsProducer(int64) bool { return false }

func (internalReplica) Elected() bool { return false }

func (internalReplica) AwaitReady(context.Context) {}

func (internalReplica) MinInsyncReplicas() int { return 1 }

func (r internalReplica) Verify(batch.Header, bool) (*partition.Verification, error) {
	return nil, r.refused("append to")
}

func (internalReplica) Release(batch.Header, *partition.Verification) {}

func (r internalReplica) Produce(partition.Sender, batch.Batch, *partition.Verification) (Append, error) {
	return nil, r.refused("append to")
}

func (r internalReplica) WriteMirror(mirroring.Write, []byte) (Append, error) {
	return nil, r.refused("append to")
}

func (r internalReplica) MirrorState() (mirroring.State, error) {
	return mirroring.State{}, r.refused("mirror")
}

func (internalReplica) Producers() []partition.ProducerState { return nil }

// HasUpTo always returns false, because followers do not serve this topic.
func (internalReplica) HasUpTo(raft.NodeID, log.Offset) bool { return false }

// Fetch returns records that are generated for this fetch, and kept in memory until they were sent.
func (r internalReplica) Fetch(a partition.FetchArgs) (partition.Fetched, error) {
	unknown := partition.Fetched{HighWatermark: -1, LastStableOffset: -1, LogStartOffset: -1, DivergingEpoch: -1}
	l, err := r.leader(a.CurrentLeaderEpoch)
	if err != nil {
		return unknown, err
	}
	held := &r.broker.offsetsMemory
	if held.Load() > memory.OffsetsReads.Bytes() {
		a.MaxBytes = 0
	}
	f, inRange := partition.Fetched{DivergingEpoch: -1}, false
	var records batch.Batch
	err = r.broker.Coordinator.ReadOffsetsTopic(r.number, func(v *offsets.View, s *group.State) {
		f.HighWatermark, f.LastStableOffset = v.End(), v.End()
		if inRange = a.Offset >= 0 && a.Offset <= v.Next(); inRange {
			records = v.Read(a.Offset, a.MaxBytes, a.MinOne, s, l.Epoch)
		}
	})
	switch {
	case err != nil:
		return unknown, err
	case !inRange:
		return f, kerr.OffsetOutOfRange
	case records != nil:
		size := int64(len(records))
		held.Add(size)
		f.Slice = log.InMemory(records, func() { held.Add(-size) })
	}
	return f, nil
}

// Changes returns nil, so every fetch reads the partition.
func (internalReplica) Changes() *atomic.Uint64 { return nil }

// Watch wakes w for every new record, even if w waits for more bytes.
func (r internalReplica) Watch(w Waiter, known log.Offset) {
	r.broker.Coordinator.WatchOffsetsTopic(r.number, known, w, w.Wake)
}

func (r internalReplica) Unwatch(w Waiter) { r.broker.Coordinator.UnwatchOffsetsTopic(r.number, w) }

func (r internalReplica) ListOffset(timestamp int64, currentEpoch log.Epoch, _ bool) (log.TimestampedOffset, error) {
	found := log.TimestampedOffset{Timestamp: -1, Offset: -1, Epoch: -1}
	l, err := r.leader(currentEpoch)
	if err != nil {
		return found, err
	}
	if timestamp == partition.EarliestTimestamp || timestamp == partition.EarliestLocalTimestamp {
		return log.TimestampedOffset{Timestamp: -1, Epoch: l.Epoch}, nil
	}
	ok := true
	err = r.broker.Coordinator.ReadOffsetsTopic(r.number, func(v *offsets.View, _ *group.State) {
		switch timestamp {
		case partition.LatestTimestamp:
			found.Offset = v.End()
		case partition.MaxTimestamp:
			found, ok = v.Youngest()
		default:
			found, ok = v.Since(timestamp)
		}
	})
	if err != nil || !ok {
		return log.TimestampedOffset{Timestamp: -1, Offset: -1, Epoch: -1}, err
	}
	found.Epoch = l.Epoch
	return found, nil
}

// EpochEnd returns the end of the partition for every epoch, because its records are never
// truncated.
func (r internalReplica) EpochEnd(currentEpoch, epoch log.Epoch) (log.Epoch, log.Offset, error) {
	l, err := r.leader(currentEpoch)
	if err != nil || epoch > l.Epoch {
		return -1, -1, err
	}
	var next log.Offset
	err = r.broker.Coordinator.ReadOffsetsTopic(r.number, func(v *offsets.View, _ *group.State) { next = v.Next() })
	if err != nil {
		return -1, -1, err
	}
	return epoch, next, nil
}

func (r internalReplica) ShareAcquire(delivery.AcquireArgs) (ShareAcquiring, error) {
	_, err := r.leader(-1)
	return nil, err
}

func (r internalReplica) ShareAcknowledge(delivery.AcknowledgeArgs) (ShareChange, error) {
	if _, err := r.leader(-1); err != nil {
		return nil, err
	}
	return nil, kerr.InvalidRecordState // no member ever has a record of this topic
}

func (internalReplica) ShareRelease(string, string)                {}
func (internalReplica) ShareWatch(Waiter, string)                  {}
func (internalReplica) ShareUnwatch(Waiter, string, bool)          {}
func (internalReplica) ShareHanded(Waiter) ShareAcquiring          { return nil }
func (internalReplica) ShareReturn(string, string, ShareAcquiring) {}

func (internalReplica) LogStart() log.Offset         { return -1 }
func (internalReplica) ShareUrgent(string) bool      { return false }
func (internalReplica) FollowedBacklog(string) int64 { return 0 }
func (internalReplica) Inspector() QueueInspector    { return nil }

func (r internalReplica) DeleteRecords(context.Context, log.Offset) (log.Offset, error) {
	return -1, r.refused("delete records of")
}
