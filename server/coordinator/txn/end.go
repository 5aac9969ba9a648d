package txn

import (
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// endFenced is the first version of EndTxn whose clients know PRODUCER_FENCED.
	endFenced = 2
	// endEpochBump is the first version of EndTxn whose clients expect a new epoch (KIP-890).
	endEpochBump = 5
)

// endTransaction answers EndTxn. The client is answered when the decision is durable. The markers
// are written after that.
func (l *Leader) endTransaction(now time.Time, req *kmsg.EndTxnRequest, reply Reply) {
	answer := func(id int64, epoch int16, err *kerr.Error) {
		resp := req.ResponseKind().(*kmsg.EndTxnResponse)
		resp.ProducerID, resp.ProducerEpoch = noID, noEpoch
		if err == nil {
			resp.ProducerID, resp.ProducerEpoch = id, epoch
		}
		resp.ErrorCode = code(oldFenced(err, req.Version < endFenced))
		reply(resp)
	}
	id := req.TransactionalID
	if id == "" {
		answer(0, 0, kerr.InvalidRequest)
		return
	}
	t := l.state.transactions[id]
	if t == nil {
		answer(0, 0, kerr.InvalidProducerIDMapping)
		return
	}
	next, err := l.decide(now, t, req)
	switch {
	case err != nil:
		answer(0, 0, err)
		return
	case next == nil: // repeated
		answer(t.ProducerID, t.Epoch, nil)
		return
	}
	producerID, epoch := next.successor()
	l.write(id, l.endRecords(id, t, *next, now), func(_ time.Time, err *kerr.Error) { answer(producerID, epoch, err) })
}

// decide returns the transaction with the outcome that req asks for; nil if an earlier request with
// the same outcome has already ended it.
func (l *Leader) decide(now time.Time, t *stored, req *kmsg.EndTxnRequest) (*Transaction, *kerr.Error) {
	version, check := int8(0), t.checkEnd
	if req.Version >= endEpochBump {
		version, check = versionEpochBump, t.checkEndWithBump
	} else if req.Commit && t.Status.commits() && t.bumpedFrom(req.ProducerEpoch) {
		// After a restart, Flink repeats its last commit with an older version. Kafka answers
		// PRODUCER_FENCED, and Flink then reports a loss of data that has not happened.
		check = t.checkEndWithBump
	}
	repeated, err := check(req.ProducerID, req.ProducerEpoch, req.Commit, l.busy(req.TransactionalID))
	if err != nil || repeated {
		return nil, err
	}
	nextID, err := l.nextID(t.Transaction, version)
	if err != nil {
		return nil, err
	}
	next := t.decided(req.Commit, version, nextID, now.UnixMilli())
	return &next, nil
}

// endRecords returns the records that end a transaction as next says. Without partitions no markers
// are needed, and the transaction is complete at once.
func (l *Leader) endRecords(id string, t *stored, next Transaction, now time.Time) []record {
	if len(t.partitions) == 0 {
		next = next.completed(now.UnixMilli())
	}
	return []record{transactionChanged{id, next}}
}

// checkEnd checks an EndTxn request of a version before KIP-890: its epoch must be the current one.
// repeated means that the transaction has already ended with the same outcome.
func (t *stored) checkEnd(producerID int64, epoch int16, commit, busy bool) (repeated bool, err *kerr.Error) {
	sameOutcome := t.Status.commits() == commit
	switch {
	case t.ProducerID != producerID:
		return false, kerr.InvalidProducerIDMapping
	case t.Epoch != epoch:
		return false, kerr.ProducerFenced
	case busy:
		return false, kerr.ConcurrentTransactions
	case t.Status == Ongoing:
		return false, nil
	case t.Status.prepared() && sameOutcome:
		return false, kerr.ConcurrentTransactions
	case t.Status.complete() && sameOutcome:
		return true, nil
	}
	return false, kerr.InvalidTxnState
}

// bumpedFrom says whether the last end may have raised the epoch from this one. After an end before
// KIP-890, the current epoch is a successor's or exists only to fence.
func (t *stored) bumpedFrom(epoch int16) bool {
	return t.Version >= versionEpochBump && epoch < math.MaxInt16 && t.Epoch == epoch+1
}

// checkEndWithBump checks an EndTxn request since KIP-890, where each end bumps the epoch. With the
// current epoch the request ends a transaction, with the epoch before it repeats the last EndTxn.
// repeated means that the transaction has already ended with the same outcome.
func (t *stored) checkEndWithBump(producerID int64, epoch int16, commit, busy bool) (repeated bool, err *kerr.Error) {
	// The last end bumped the epoch, or used up the epochs and replaced the producer id.
	bumped := t.bumpedFrom(epoch)
	replaced := t.PreviousProducerID == producerID && epoch == lastEpoch && t.Epoch == 0
	repeats := bumped && t.Status.prepared() || (bumped || replaced) && t.Status.complete()
	sameOutcome := t.Status.commits() == commit
	switch {
	case t.ProducerID != producerID && !replaced:
		return false, kerr.InvalidProducerIDMapping
	case t.Epoch != epoch && !repeats:
		return false, kerr.ProducerFenced
	case busy:
		return false, kerr.ConcurrentTransactions
	case t.Status == Ongoing:
		return false, nil
	case repeats && !sameOutcome && commit:
		// The coordinator has aborted the transaction, after its timeout or for a new producer. Clients
		// take INVALID_TXN_STATE for their own bug, and do not recover (KAFKA-20785).
		return false, kerr.ProducerFenced
	case repeats && !sameOutcome:
		return false, kerr.InvalidTxnState
	case t.Status.prepared():
		// With the current epoch the request is for the next transaction, and the client shall
		// retry. Kafka answers PRODUCER_FENCED to a client that is so fast.
		return false, kerr.ConcurrentTransactions
	case repeats:
		return true, nil
	case commit: // there is no transaction
		return false, kerr.InvalidTxnState
	}
	// A client may abort without a transaction: it cannot know whether its Produce requests
	// arrived.
	return false, nil
}
