package txn

import (
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	// noID and noEpoch mean "none" for a producer id and an epoch, as in Kafka's protocol.
	noID    = -1
	noEpoch = -1
	// noTime is the start time of a transaction that has not begun.
	noTime = -1
	// lastEpoch is the last epoch that a producer gets. The epoch after it is reserved for fencing
	// that producer.
	lastEpoch = math.MaxInt16 - 1
)

// versionEpochBump is the first transaction version (the feature transaction.version, KIP-890) in
// which every end of a transaction bumps the producer's epoch.
const versionEpochBump = 2

// Partition is one partition of a transaction: a topic's UUID and a partition number.
type Partition struct {
	Topic     [16]byte
	Partition int32
}

// Transaction is the durable state of one transactional id, without the partitions.
type Transaction struct {
	Status     Status
	ProducerID int64
	// PreviousProducerID is the producer id before the last change. It differs from ProducerID only
	// if that change replaced the id. It identifies a producer that missed the answer with its new
	// id.
	PreviousProducerID int64
	// NextProducerID replaces ProducerID when the transaction is complete, because the epochs of
	// ProducerID are used up; noID if they are not.
	NextProducerID int64
	Epoch          int16
	// LastEpoch is the epoch before the last bump if the producer itself requested that bump, else
	// noEpoch.
	LastEpoch  int16
	Timeout    int32 // ms
	StartTime  int64 // ms, of the current or last transaction; noTime
	UpdateTime int64 // ms, of the last change of status
	Version    int8  // transaction version of the client that changed the transaction last
}

// newTransaction returns the state of a new transactional id, before its first epoch.
func newTransaction(producerID int64) Transaction {
	return Transaction{
		ProducerID: producerID, PreviousProducerID: noID, NextProducerID: noID, Epoch: noEpoch, LastEpoch: noEpoch,
		StartTime: noTime,
	}
}

// exhausted says whether all epochs of the producer id are used up.
func (t Transaction) exhausted() bool { return t.Epoch >= lastEpoch }

// known says whether a producer with this id and epoch may continue with the transactional id
// (KIP-360). It may if the transactional id is new, if it is the current producer, or if it was the
// current producer until its epochs were used up.
func (t Transaction) known(id int64, epoch int16) bool {
	return t.Epoch == noEpoch || id == t.ProducerID || id == t.PreviousProducerID && epoch >= lastEpoch
}

// initialized returns the transaction after InitProducerId: the producer gets its next epoch.
// expected is the producer's current epoch, noEpoch for a new producer. freshID provides a new
// producer id if the epochs are used up.
func (t Transaction) initialized(expected int16, timeout int32, now int64, freshID func() (int64, bool)) (Transaction, *kerr.Error) {
	n := t
	n.Status, n.PreviousProducerID, n.Timeout, n.StartTime, n.UpdateTime = Empty, t.ProducerID, timeout, noTime, now
	switch {
	case t.exhausted() && (expected == noEpoch || expected == t.Epoch):
		id, ok := freshID()
		if !ok {
			return t, kerr.CoordinatorLoadInProgress
		}
		n.ProducerID, n.Epoch, n.LastEpoch = id, 0, noEpoch
		if expected != noEpoch {
			n.LastEpoch = t.Epoch
		}
	case expected == noEpoch:
		n.Epoch, n.LastEpoch = t.Epoch+1, noEpoch
	case t.Epoch == noEpoch || expected == t.Epoch:
		n.Epoch, n.LastEpoch = t.Epoch+1, t.Epoch
	case expected == t.LastEpoch:
		// The producer missed the answer to its last request and gets the same epoch again. If
		// another producer had initialized the id since, LastEpoch would be noEpoch.
	default:
		return t, kerr.ProducerFenced
	}
	return n, nil
}

// begun returns the transaction with status Ongoing.
func (t Transaction) begun(now int64, version int8) Transaction {
	t.Status, t.PreviousProducerID, t.StartTime, t.UpdateTime, t.Version = Ongoing, t.ProducerID, now, now, version
	return t
}

// decided returns the transaction after its producer has committed or aborted it. nextID is the
// producer id to continue with if the epochs are used up, else noID.
func (t Transaction) decided(commit bool, version int8, nextID, now int64) Transaction {
	if t.Status != Ongoing {
		t.StartTime = now // an abort without a transaction (KIP-890) needs a start time, too
	}
	t.Status = PrepareAbort
	if commit {
		t.Status = PrepareCommit
	}
	if version >= versionEpochBump {
		t.LastEpoch = t.Epoch
		t.Epoch = min(t.Epoch, math.MaxInt16-1) + 1
	}
	t.PreviousProducerID, t.NextProducerID, t.UpdateTime, t.Version = t.ProducerID, nextID, now, version
	return t
}

// fenced returns the transaction after a timeout or a new producer has aborted it. The epoch is
// bumped, so that partitions refuse further batches of the old producer. No producer gets the new
// epoch, with one exception: since KIP-890 the old producer itself learns it when it aborts.
func (t Transaction) fenced(version int8, nextID, now int64) Transaction {
	if version >= versionEpochBump {
		return t.decided(false, version, nextID, now)
	}
	t.Epoch = min(t.Epoch, math.MaxInt16-1) + 1
	t.LastEpoch = noEpoch
	return t.decided(false, version, nextID, now)
}

// completed returns a decided transaction after all its markers are written.
func (t Transaction) completed(now int64) Transaction {
	if t.Status == PrepareCommit {
		t.Status = CompleteCommit
	} else {
		t.Status = CompleteAbort
	}
	t.PreviousProducerID = t.ProducerID
	if t.NextProducerID != noID {
		t.ProducerID, t.Epoch = t.NextProducerID, 0 // LastEpoch stays the last epoch that the client has seen
	}
	t.NextProducerID, t.UpdateTime = noID, now
	return t
}

// successor returns the producer id and epoch with which the client continues after EndTxn.
func (t Transaction) successor() (id int64, epoch int16) {
	if t.NextProducerID != noID {
		return t.NextProducerID, 0
	}
	return t.ProducerID, t.Epoch
}
