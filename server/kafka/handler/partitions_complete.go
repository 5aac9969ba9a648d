package handler

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/log"
	"balsa/log/batch"
	"balsa/protocol/rules/mirroring"
	"balsa/protocol/rules/queueing"
	"balsa/server/metadata"
	"balsa/server/partition"
	"balsa/server/queue/delivery"
	"balsa/server/queue/share"
)

// Partitions and Replica are released, so they cannot grow. Handlers use the complete interfaces in
// this file. The adapters serve programs that implement only the released ones.

// completePartitions is Partitions with the methods that the released interface lacks.
type completePartitions interface {
	Partitions
	// find is like Get, but returns a completeReplica.
	find(topic metadata.TopicID, partition int32) (completeReplica, error)
	// newShareWaiter is like NewWaitingFetch, for a member that has been idle since a time.
	newShareWaiter(minBytes int64, idleSince time.Time) Waiter
}

// completeReplica is Replica with the methods that the released interface lacks.
type completeReplica interface {
	Replica
	// produceFrom is like Produce, with the sender's client id and rights.
	produceFrom(from sender, b batch.Batch, v *partition.Verification) (Append, error)
	// logStart returns the log start offset, or -1 if it is unknown.
	logStart() log.Offset
	// shareUrgent reports whether records of high priority wait; see Engine.Urgent.
	shareUrgent(group string) bool
	// followedBacklog is not 0 if this follower sees waiting records; see Engine.FollowedBacklog.
	followedBacklog(group string) int64
	// acquired returns the locked records in a result of this replica.
	acquired(a ShareAcquiring) []share.Acquisition
	// purged counts the discarded records in a result of this replica. ok is false if it cannot purge.
	purged(c ShareChange) (records int64, ok bool)
	// inspector returns nil if the replica cannot be part of a queue.
	inspector() queueInspector
	// writeMirror and mirrorState are Partition.WriteMirror and Partition.MirrorState.
	writeMirror(w mirroring.Write, records []byte) (Append, error)
	mirrorState() (mirroring.State, error)
}

// queueInspector answers the tagged fields of ListOffsets.
type queueInspector interface {
	// LastTick returns the last tick of a schedule's producer; see Partition.LastTick.
	LastTick(producer int64) (last time.Time, leads bool)
	// states returns the delivery states of records; see Engine.States.
	states(q queueing.StateQuery) (queueing.States, error)
}

var _ completePartitions = localPartitions{}

// adaptPartitions returns p, or an adapter if p has only the released methods.
func adaptPartitions(p Partitions) completePartitions {
	if complete, ok := p.(completePartitions); ok {
		return complete
	}
	return adaptedPartitions{p}
}

// adaptedPartitions adapts a program's own Partitions. That may wrap LocalPartitions, so its results
// are checked for optional methods.
type adaptedPartitions struct{ Partitions }

func (a adaptedPartitions) find(topic metadata.TopicID, p int32) (completeReplica, error) {
	r, err := a.Get(topic, p)
	if err != nil {
		return nil, err
	}
	if complete, ok := r.(completeReplica); ok {
		return complete, nil
	}
	return adaptedReplica{r}, nil
}

func (a adaptedPartitions) newShareWaiter(minBytes int64, idleSince time.Time) Waiter {
	w := a.NewWaitingFetch(minBytes)
	if f, ok := w.(*delivery.WaitingFetch); ok {
		f.SetIdleSince(idleSince)
	}
	return w
}

type adaptedReplica struct{ Replica }

// produceFrom cannot pass on the sender's rights, so forged dead letters are not marked.
func (r adaptedReplica) produceFrom(_ sender, b batch.Batch, v *partition.Verification) (Append, error) {
	return r.Produce(b, v)
}

func (r adaptedReplica) logStart() log.Offset {
	known, ok := r.Replica.(interface {
		Offsets() (start, hw, end log.Offset)
	})
	if !ok {
		return -1
	}
	start, _, _ := known.Offsets()
	return start
}

func (adaptedReplica) acquired(a ShareAcquiring) []share.Acquisition {
	if d, ok := a.(interface{ Acquired() []share.Acquisition }); ok {
		return d.Acquired()
	}
	return nil
}

func (adaptedReplica) purged(c ShareChange) (int64, bool) {
	if d, ok := c.(*delivery.Decision); ok {
		return d.Purged(), true
	}
	return 0, false
}

func (adaptedReplica) writeMirror(mirroring.Write, []byte) (Append, error) {
	return nil, kerr.UnsupportedVersion
}

func (adaptedReplica) mirrorState() (mirroring.State, error) {
	return mirroring.State{}, kerr.UnsupportedVersion
}

func (adaptedReplica) shareUrgent(string) bool      { return false }
func (adaptedReplica) followedBacklog(string) int64 { return 0 }
func (adaptedReplica) inspector() queueInspector    { return nil }
