package txn

import (
	"fmt"

	"balsa/internal/wire"
)

// FirstRecordKind is the lowest kind of this package's records. The kind is a record's first byte.
// A shard's log also holds the records of package group, whose kinds are lower.
const FirstRecordKind = 64

// recordKind is the first byte of a record. The numbers are on disk: never reuse one.
type recordKind byte

const (
	recordTransactionChanged recordKind = FirstRecordKind
	recordPartitionsAdded    recordKind = FirstRecordKind + 1
	recordTransactionDeleted recordKind = FirstRecordKind + 2
)

// recordVersion is the second byte of a record. A release that changes a layout increments it and
// still reads the old layout.
const recordVersion = 1

// record is one durable change.
type record interface {
	// fields is the layout. It writes the record, or reads one into a copy of the receiver and
	// returns the copy.
	fields(f *wire.Fields) record
	apply(s *State)
}

// transactionChanged replaces the state of a transactional id. The partitions are kept if the new
// status is Ongoing, PrepareCommit or PrepareAbort, and removed otherwise.
type transactionChanged struct {
	id          string
	transaction Transaction
}

// partitionsAdded adds partitions to an ongoing transaction.
type partitionsAdded struct {
	id         string
	partitions []Partition
	metadata   uint64 // of the image in which the partitions were found
}

// transactionDeleted removes a transactional id.
type transactionDeleted struct{ id string }

func encodeRecord(r record) []byte { return wire.EncodeRecord(r.fields) }

// decodeRecord accepts any bytes without panicking. Unknown kinds and versions are errors, because
// a record of a later release must not be applied in part.
func decodeRecord(b []byte) (record, error) {
	d := wire.BeginRecord(b, "transaction", recordVersion)
	return wire.EndRecord(&d, readRecord(d.Fields(), recordKind(d.Kind)))
}

// readRecord reads a record of a kind.
func readRecord(f *wire.Fields, kind recordKind) record {
	switch kind {
	case recordTransactionChanged:
		return transactionChanged{}.fields(f)
	case recordPartitionsAdded:
		return partitionsAdded{}.fields(f)
	case recordTransactionDeleted:
		return transactionDeleted{}.fields(f)
	}
	f.Fail(fmt.Errorf("unknown kind %d", kind))
	return nil
}

// head is the first two bytes of a record, and its transactional id.
func head(f *wire.Fields, kind recordKind, id *string) {
	wire.Byte(f, &kind)
	f.Version(recordVersion)
	f.Str(id)
}

// result ends a fields method. It returns nil when writing, because a record in an interface costs
// an allocation.
func result[R record](f *wire.Fields, r R) record {
	if !f.Reading() {
		return nil
	}
	return r
}

func (r transactionChanged) fields(f *wire.Fields) record {
	head(f, recordTransactionChanged, &r.id)
	t := &r.transaction
	wire.Byte(f, &t.Status)
	wire.Int(f, &t.ProducerID)
	wire.Int(f, &t.PreviousProducerID)
	wire.Int(f, &t.NextProducerID)
	wire.Int(f, &t.Epoch)
	wire.Int(f, &t.LastEpoch)
	wire.Int(f, &t.Timeout)
	wire.Int(f, &t.StartTime)
	wire.Int(f, &t.UpdateTime)
	wire.Byte(f, &t.Version)
	if !t.Status.stored() {
		f.Fail(fmt.Errorf("unknown status %d", t.Status))
	}
	return result(f, r)
}

func (r partitionsAdded) fields(f *wire.Fields) record {
	const leastPartition = 16 + 1
	head(f, recordPartitionsAdded, &r.id)
	wire.Uint(f, &r.metadata)
	wire.ListOrNil(f, &r.partitions, leastPartition, func(p *Partition) {
		wire.ID(f, &p.Topic)
		wire.Int(f, &p.Partition)
	})
	return result(f, r)
}

func (r transactionDeleted) fields(f *wire.Fields) record {
	head(f, recordTransactionDeleted, &r.id)
	return result(f, r)
}
