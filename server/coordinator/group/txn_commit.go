package group

import (
	"cmp"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// txnCommitTopicID is the first version of TxnOffsetCommit that names topics by id. Its clients know
// GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH, too (KIP-1319).
const txnCommitTopicID = 6

// Verification is a TxnOffsetCommit whose transaction is being verified. Only the transaction's
// coordinator knows whether the transaction is open. If the transaction ends between the
// coordinator's answer and the commit, nothing would commit or drop the offsets. So ended is set,
// and the commit fails. A Verification belongs to the Leader that created it.
type Verification struct {
	producerID int64
	epoch      int16
	ended      *kerr.Error // the commit's error, if the transaction has ended since BeginVerification
}

// BeginVerification starts a transactional commit. known is set if the transaction is known to be
// open, because it already has pending offsets in this shard. CommitTransactional or
// AbandonVerification must follow.
func (l *Leader) BeginVerification(producerID int64, epoch int16) (v *Verification, known bool) {
	v = &Verification{producerID: producerID, epoch: epoch}
	if l.verifying[producerID] == nil {
		l.verifying[producerID] = map[*Verification]struct{}{}
	}
	l.verifying[producerID][v] = struct{}{}
	p := l.state.producers[producerID]
	return v, p != nil && len(p.open) > 0 && p.epoch == epoch && l.ending[producerID] == 0
}

// AbandonVerification cancels a transactional commit.
func (l *Leader) AbandonVerification(v *Verification) {
	delete(l.verifying[v.producerID], v)
	if len(l.verifying[v.producerID]) == 0 {
		delete(l.verifying, v.producerID)
	}
}

// CommitTransactional answers TxnOffsetCommit when the offsets are stored as pending. They take
// effect with EndTransaction.
func (l *Leader) CommitTransactional(now time.Time, v *Verification, req *kmsg.TxnOffsetCommitRequest, reply Reply) {
	l.AbandonVerification(v)
	c := l.newOffsetCommit(now, req.Group)
	finish := c.finisher(c.addTransactional(req), reply)
	if len(c.records) == 0 {
		finish(nil)
		return
	}
	if err := cmp.Or(l.validateTransactional(req), l.validateProducer(v, req.ProducerEpoch)); err != nil {
		finish(err)
		return
	}
	count(l.committing, req.ProducerID, 1)
	l.writeOffsets(now, req.Group, c.records, func(err *kerr.Error) {
		count(l.committing, req.ProducerID, -1)
		finish(err)
	})
}

// addTransactional is addRequest for TxnOffsetCommit, whose offsets are pending.
func (c *offsetCommit) addTransactional(req *kmsg.TxnOffsetCommitRequest) kmsg.Response {
	resp := kmsg.NewPtrTxnOffsetCommitResponse()
	resp.Version = req.Version
	for _, rt := range req.Topics {
		topic := c.topic(rt.Topic, rt.TopicID, req.Version >= txnCommitTopicID)
		t := kmsg.TxnOffsetCommitResponseTopic{Topic: rt.Topic, TopicID: rt.TopicID}
		t.Partitions = make([]kmsg.TxnOffsetCommitResponseTopicPartition, len(rt.Partitions))
		for i, rp := range rt.Partitions {
			t.Partitions[i].Partition = rp.Partition
			o := Offset{Offset: rp.Offset, LeaderEpoch: rp.LeaderEpoch, ExpireTime: noTime}
			c.add(topic, rp.Partition, o, rp.Metadata, &t.Partitions[i].ErrorCode)
		}
		resp.Topics = append(resp.Topics, t)
	}
	for i, r := range c.records {
		c.records[i] = offsetPending{req.ProducerID, req.ProducerEpoch, r.(offsetCommitted)}
	}
	return resp
}

// validateTransactional checks that the committer may commit. Unlike OffsetCommit, the request need
// not name a member: clients before version 3 cannot, and the producer epoch fences old ones. The
// request may also arrive during a rebalance, and does not restart a session.
func (l *Leader) validateTransactional(req *kmsg.TxnOffsetCommitRequest) *kerr.Error {
	if req.Group == "" {
		return kerr.InvalidGroupID
	}
	if g := l.epochGroup(req.Group); g != nil {
		return l.validateEpochTransactional(g, req)
	}
	if l.shares[req.Group] != nil {
		return kerr.GroupIDNotFound // share groups have no committed offsets
	}
	g := l.findClassic(req.Group)
	if g == nil {
		if req.Generation < 0 {
			return nil // the commit creates a simple group
		}
		if req.Version >= txnCommitTopicID {
			return kerr.GroupIDNotFound
		}
		return kerr.IllegalGeneration
	}
	anonymous := req.Generation < 0 && req.MemberID == "" && req.InstanceID == nil
	if anonymous || req.Generation < 0 && g.state == stateEmpty {
		return nil
	}
	if _, err := g.validate(req.MemberID, req.InstanceID); err != nil {
		return err
	}
	if req.Generation != g.generation {
		return kerr.IllegalGeneration
	}
	return nil
}

// validateProducer checks that the transaction is open and that the producer was not fenced.
func (l *Leader) validateProducer(v *Verification, epoch int16) *kerr.Error {
	if p := l.state.producers[v.producerID]; p != nil && epoch < p.epoch {
		return kerr.InvalidProducerEpoch
	}
	return v.ended
}

// Marker ends a producer's transaction in a shard, like a transaction marker in a partition.
type Marker struct {
	ProducerID       int64
	ProducerEpoch    int16
	CoordinatorEpoch int32 // of the transaction coordinator
	Commit           bool
	// TransactionVersion is the finalized transaction.version with which the transaction was ended
	// (KIP-890).
	TransactionVersion int8
}

// epochBump reports whether the marker has the epoch of the producer's next transaction instead of
// the ended one.
func (m *Marker) epochBump() bool { return m.TransactionVersion >= 2 }

// EndTransaction commits or drops a producer's pending offsets in all groups of the shard, and
// calls done when that is durable. If the transaction has already ended, it succeeds. Errors:
//
//   - INVALID_PRODUCER_EPOCH: a later epoch of the producer, or its next transaction, is known
//   - TRANSACTION_COORDINATOR_FENCED: a later transaction coordinator is known
//   - the error of the write
func (l *Leader) EndTransaction(now time.Time, m Marker, done func(err *kerr.Error)) {
	id := m.ProducerID
	if p := l.state.producers[id]; p != nil {
		idle := len(p.open) == 0 && l.committing[id] == 0
		switch {
		case m.CoordinatorEpoch < p.coordinatorEpoch:
			done(kerr.TransactionCoordinatorFenced)
			return
		case m.ProducerEpoch < p.epoch, m.epochBump() && m.ProducerEpoch == p.epoch && !idle:
			// With an epoch for each transaction, pending offsets with the marker's epoch belong to
			// the next transaction: the marker is late or repeated.
			done(kerr.InvalidProducerEpoch)
			return
		case m.epochBump() && m.ProducerEpoch == p.epoch:
			done(nil)
			return
		}
		repeated := m.ProducerEpoch == p.epoch && m.CoordinatorEpoch == p.coordinatorEpoch && idle
		if repeated && l.ending[id] == 0 && len(l.verifying[id]) == 0 {
			done(nil)
			return
		}
	}
	for v := range l.verifying[id] {
		// With an epoch for each transaction, a verification with the marker's epoch belongs to the
		// next transaction. The client may start that before the markers are written.
		if v.epoch < m.ProducerEpoch {
			v.ended = kerr.InvalidProducerEpoch
		} else if !m.epochBump() {
			v.ended = kerr.InvalidTxnState
		}
	}
	count(l.ending, id, 1)
	end := transactionEnded{id, m.ProducerEpoch, m.CoordinatorEpoch, m.Commit, now.UnixMilli()}
	l.write("", []record{end}, true, func(_ time.Time, err *kerr.Error) {
		count(l.ending, id, -1)
		done(err)
	})
}
