package group

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"balsa/internal/wire"
)

func encodeRecord(r record) []byte { return wire.EncodeRecord(r.fields) }

// decodeRecord decodes a record. It never panics. Unknown kinds and versions are errors, because a
// record must not be applied in part.
func decodeRecord(b []byte) (record, error) {
	d := wire.BeginRecord(b, "group", recordVersion)
	return wire.EndRecord(&d, readRecord(d.Fields(), recordKind(d.Kind)))
}

// readRecord reads a record of a kind. It is a switch, not a table, so that f stays on the stack.
func readRecord(f *wire.Fields, kind recordKind) record {
	switch kind {
	case recordOffsetCommitted:
		return offsetCommitted{}.fields(f)
	case recordOffsetDeleted:
		return offsetDeleted{}.fields(f)
	case recordGroupStored:
		return groupStored{}.fields(f)
	case recordGroupDeleted:
		return groupDeleted{}.fields(f)
	case recordOffsetPending:
		return offsetPending{}.fields(f)
	case recordTransactionEnded:
		return transactionEnded{}.fields(f)
	case recordProducerForgotten:
		return producerForgotten{}.fields(f)
	case recordConsumerGroupStored:
		return consumerGroupStored{}.fields(f)
	case recordConsumerMemberStored:
		return consumerMemberStored{}.fields(f)
	case recordConsumerTargetStored:
		return consumerTargetStored{}.fields(f)
	case recordConsumerAssignmentStored:
		return consumerAssignmentStored{}.fields(f)
	case recordConsumerMemberRemoved:
		return consumerMemberRemoved{}.fields(f)
	case recordShareGroupStored:
		return shareGroupStored{}.fields(f)
	case recordShareMemberStored:
		return shareMemberStored{}.fields(f)
	case recordShareTargetStored:
		return shareTargetStored{}.fields(f)
	case recordShareAssignmentStored:
		return shareAssignmentStored{}.fields(f)
	case recordShareMemberRemoved:
		return shareMemberRemoved{}.fields(f)
	case recordSharePartitionsMoved:
		return sharePartitionsMoved{}.fields(f)
	case recordStreamsGroupStored:
		return streamsGroupStored{}.fields(f)
	case recordStreamsTopologyStored:
		return streamsTopologyStored{}.fields(f)
	case recordStreamsMemberStored:
		return streamsMemberStored{}.fields(f)
	case recordStreamsTargetStored:
		return streamsTargetStored{}.fields(f)
	case recordStreamsAssignmentStored:
		return streamsAssignmentStored{}.fields(f)
	case recordStreamsMemberRemoved:
		return streamsMemberRemoved{}.fields(f)
	}
	f.Fail(fmt.Errorf("unknown kind %d", kind))
	return nil
}

// kindFields is the first two bytes of a record.
func kindFields(f *wire.Fields, kind recordKind) {
	wire.Byte(f, &kind)
	f.Version(recordVersion)
}

// head is the beginning of a record that belongs to a group.
func head(f *wire.Fields, kind recordKind, group *string) {
	kindFields(f, kind)
	f.Str(group)
}

// result ends a fields method. It returns nil when writing, because a record in an interface costs
// an allocation.
func result[R record](f *wire.Fields, r R) record {
	if !f.Reading() {
		return nil
	}
	return r
}

func clientFields(f *wire.Fields, c *Client) {
	f.Str(&c.ID)
	f.Str(&c.Host)
}

// setKey describes the keys of a set of partitions.
type setKey[K topicID | taskKind] struct {
	least   uint64 // the smallest size of a key and the number of its partitions
	compare func(a, b K) int
}

func byTopic() setKey[topicID] { return setKey[topicID]{least: 16 + 1, compare: compareTopics} }
func byTask() setKey[taskKind] { return setKey[taskKind]{least: 3, compare: compareKinds} }

// fields is the layout of a key.
func (setKey[K]) fields(f *wire.Fields, key *K) {
	switch key := any(key).(type) {
	case *topicID:
		wire.ID(f, key)
	case *taskKind:
		if wire.Byte(f, &key.role); key.role >= taskRoles {
			f.Fail(fmt.Errorf("unknown role %d of a task", key.role))
		}
		f.Str(&key.subtopology)
	}
}

// set is the layout of a set of partitions. Reading sorts them and drops duplicates.
func (k setKey[K]) set(f *wire.Fields, set *partitionSet[K]) {
	wire.Map(f, set, k.least, k.compare, func(key *K, partitions *[]int32) {
		k.fields(f, key)
		wire.List(f, partitions, 1, func(p *int32) { wire.Int(f, p) })
		if f.Reading() {
			slices.Sort(*partitions)
			*partitions = slices.Compact(*partitions)
		}
	})
	if f.Reading() {
		maps.DeleteFunc(*set, func(_ K, partitions []int32) bool { return len(partitions) == 0 })
	}
}

// held is the layout of a set of partitions with their epochs.
func (k setKey[K]) held(f *wire.Fields, set *heldSet[K]) {
	wire.Map(f, set, k.least, k.compare, func(key *K, epochs *map[int32]int32) {
		k.fields(f, key)
		wire.Map(f, epochs, 2, cmp.Compare, func(partition, epoch *int32) {
			wire.Int(f, partition)
			wire.Int(f, epoch)
		})
	})
	if f.Reading() {
		maps.DeleteFunc(*set, func(_ K, epochs map[int32]int32) bool { return len(epochs) == 0 })
	}
}

// assignment is the layout of a member's current assignment.
func (k setKey[K]) assignment(f *wire.Fields, a *heldAssignment[K]) {
	wire.Int(f, &a.epoch)
	wire.Int(f, &a.previousEpoch)
	if wire.Byte(f, &a.state); a.state > memberUnreleased {
		f.Fail(fmt.Errorf("unknown member state %d", a.state))
	}
	k.held(f, &a.assigned)
	k.held(f, &a.revoking)
}
