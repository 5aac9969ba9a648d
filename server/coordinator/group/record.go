package group

import "balsa/internal/wire"

// recordKind is the first byte of a record. The numbers are on disk: never reuse one. Numbers from
// 64 on belong to the transactions in the same shard.
type recordKind byte

const (
	recordOffsetCommitted   recordKind = 1
	recordOffsetDeleted     recordKind = 2
	recordGroupStored       recordKind = 3
	recordGroupDeleted      recordKind = 4
	recordOffsetPending     recordKind = 5
	recordTransactionEnded  recordKind = 6
	recordProducerForgotten recordKind = 7

	recordConsumerGroupStored      recordKind = 8
	recordConsumerMemberStored     recordKind = 9
	recordConsumerTargetStored     recordKind = 10
	recordConsumerAssignmentStored recordKind = 11
	recordConsumerMemberRemoved    recordKind = 12

	recordShareGroupStored      recordKind = 13
	recordShareMemberStored     recordKind = 14
	recordShareTargetStored     recordKind = 15
	recordShareAssignmentStored recordKind = 16
	recordShareMemberRemoved    recordKind = 17
	recordSharePartitionsMoved  recordKind = 18

	recordStreamsGroupStored      recordKind = 19
	recordStreamsTopologyStored   recordKind = 20
	recordStreamsMemberStored     recordKind = 21
	recordStreamsTargetStored     recordKind = 22
	recordStreamsAssignmentStored recordKind = 23
	recordStreamsMemberRemoved    recordKind = 24
)

// recordVersion is the second byte of a record. A release that changes a layout increments it and
// still reads the old one.
const recordVersion = 1

// record is one durable fact.
type record interface {
	// fields is the layout. It writes the record, or reads one into a copy of the receiver and
	// returns the copy.
	fields(f *wire.Fields) record
	apply(s *State)
}

// offsetCommitted sets the committed offset of a partition. If the group does not exist it creates
// a simple group, whose consumers assign partitions themselves.
type offsetCommitted struct {
	group     string
	topic     string
	partition int32
	offset    Offset
	metadata  uint64 // Image.Version in which the committer's topic was found
}

// offsetDeleted deletes the committed offset of a partition.
type offsetDeleted struct {
	group     string
	topic     string
	partition int32
}

// groupStored sets the membership of a classic group after a completed rebalance.
type groupStored struct {
	group      string
	membership Membership
}

// groupDeleted deletes a group and its offsets.
type groupDeleted struct{ group string }

func (r offsetCommitted) fields(f *wire.Fields) record {
	kindFields(f, recordOffsetCommitted)
	commitFields(f, &r)
	return result(f, r)
}

func commitFields(f *wire.Fields, r *offsetCommitted) {
	f.Str(&r.group)
	f.Str(&r.topic)
	wire.Int(f, &r.partition)
	wire.ID(f, &r.offset.TopicID)
	wire.Int(f, &r.offset.Offset)
	wire.Int(f, &r.offset.LeaderEpoch)
	f.Str(&r.offset.Metadata)
	wire.Int(f, &r.offset.CommitTime)
	wire.Int(f, &r.offset.ExpireTime)
	wire.Uint(f, &r.metadata)
}

func (r offsetDeleted) fields(f *wire.Fields) record {
	head(f, recordOffsetDeleted, &r.group)
	f.Str(&r.topic)
	wire.Int(f, &r.partition)
	return result(f, r)
}

func (r groupStored) fields(f *wire.Fields) record {
	head(f, recordGroupStored, &r.group)
	m := &r.membership
	wire.Int(f, &m.Generation)
	f.Str(&m.ProtocolType)
	f.Str(&m.Protocol)
	f.Str(&m.Leader)
	wire.Int(f, &m.StateTime)
	const leastMember = 8 // fields of one byte
	wire.ListOrNil(f, &m.Members, leastMember, func(member *Member) {
		f.Str(&member.ID)
		f.Optional(&member.InstanceID)
		f.Str(&member.ClientID)
		f.Str(&member.ClientHost)
		wire.Int(f, &member.RebalanceTimeout)
		wire.Int(f, &member.SessionTimeout)
		wire.Bytes(f, &member.Subscription)
		wire.Bytes(f, &member.Assignment)
	})
	return result(f, r)
}

func (r groupDeleted) fields(f *wire.Fields) record {
	head(f, recordGroupDeleted, &r.group)
	return result(f, r)
}

func (r offsetPending) fields(f *wire.Fields) record {
	kindFields(f, recordOffsetPending)
	wire.Int(f, &r.producerID)
	wire.Int(f, &r.epoch)
	commitFields(f, &r.offsetCommitted)
	return result(f, r)
}

func (r transactionEnded) fields(f *wire.Fields) record {
	kindFields(f, recordTransactionEnded)
	wire.Int(f, &r.producerID)
	wire.Int(f, &r.epoch)
	wire.Int(f, &r.coordinatorEpoch)
	f.Bool(&r.commit)
	wire.Int(f, &r.time)
	return result(f, r)
}

func (r producerForgotten) fields(f *wire.Fields) record {
	kindFields(f, recordProducerForgotten)
	wire.Int(f, &r.producerID)
	return result(f, r)
}
