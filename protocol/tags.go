package protocol

import (
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// These tagged fields extend Kafka's messages. Clients and brokers that do not know them skip them.
// Their numbers are far above those that Kafka assigns. The same number means different things in
// different messages.
const (
	// TagVisibility, in a ShareFetch request, is how long acquired records are locked, in place of
	// the group's share.record.lock.duration.ms: int32, in ms.
	TagVisibility = 10000
	// TagKeyRecords, in a ShareFetch request, is how many records of one key the response may have if
	// the group is ordered by key: int64. Without it, and from older brokers, it has one.
	TagKeyRecords = 10001
	// TagWantOverLimit, in a ShareFetch request, asks for POLICY_VIOLATION from a partition whose
	// records wait because 120,000 or more are in flight. It has no value.
	TagWantOverLimit = 10002

	// TagRenewLock, in a ShareAcknowledge request, is how long renewed records are locked from now
	// on: int32, in ms.
	TagRenewLock = 10000
	// TagReleaseDelay, in a ShareAcknowledge request, is how long released records are not
	// delivered: int32, in ms.
	TagReleaseDelay = 10001
	// TagReturn, in a ShareAcknowledge request, means that no application saw the released records,
	// so this delivery does not count. It has no value.
	TagReturn = 10002
	// TagCancel, in a ShareAcknowledge request, cancels records that wait for their delivery, in place of
	// acknowledging records that the member holds. Each partition names one offset. It has no value,
	// and needs level 3 of queue.version.
	TagCancel = 10003
	// TagWorkerError, in a ShareAcknowledge request, says why records are released or rejected, as
	// text. Their dead letters get its first 1,000 bytes.
	TagWorkerError = 10004
	// TagPurge, in a ShareAcknowledge request, discards all waiting records of the named partitions. It
	// has no value, and needs level 5 of queue.version. In each partition of the response it is their
	// number: int64.
	TagPurge = 10005
	// TagDelivery, in a batch of acknowledgements, is the delivery count with which the member received
	// the records: int16. The broker refuses the batch if one of them was delivered again since. Brokers
	// with a queue.version below 2 may ignore it.
	TagDelivery = 10000

	// TagFirstDelivery, in the acquired records of a ShareFetch response, is when they were first
	// delivered, in ms since 1970: int64. Only later deliveries have it.
	TagFirstDelivery = 10000

	// TagStateEpoch, in a partition of a ShareFetch response with records, is a number that changes
	// when the group's offsets are reset: int64. Only detached members get it. A partition of a request
	// may repeat it, and then gets FENCED_STATE_EPOCH in place of records that a reset has brought back.
	TagStateEpoch = 10000
	// TagUnsent, in a partition of a ShareFetch response, lists records that may be locked for the
	// member although the response lacks them. UnsentTag decodes them. Only detached members get it.
	TagUnsent = 10001
	// TagMaxPriority, in the same place, is the highest priority if the records have numeric ones:
	// int64. Only detached members get it.
	TagMaxPriority = 10002

	// These are counts of records for a partition in a DescribeShareGroupOffsets response:
	// acquired, delayed, and waiting for their dead letter to be written. Each is an int64.
	TagInFlight      = 10000
	TagDelayed       = 10001
	TagDeadLettering = 10002
	// TagDecided, in the same place, lists the records after the start offset that will not be
	// delivered any more, as SetRangesTag encodes them. If there are many ranges, it has only the
	// first of them. The response has it if the group in the request has TagWantDecided, which has
	// no value.
	TagDecided     = 10003
	TagWantDecided = 10000
	// TagReport, in the same place, says why records wait, as JSON. It names keys only if the client may
	// read the topic. From level 3 of queue.version on, the response has it if the group in the request
	// has TagWantReport, which has no value.
	TagReport     = 10004
	TagWantReport = 10001

	// TagFiltered, in a topic of the same response, means that the group has a filter policy for this
	// topic. It has no value.
	TagFiltered = 10000
	// TagPaused, in the same place, means that the group is paused in this topic. It has no value.
	TagPaused = 10001

	// TagDeadLetterTopic, in a group of the same response, is the name of the group's dead-letter
	// topic. The response has it if the client may describe that topic.
	TagDeadLetterTopic = 10004

	// TagStates, in the partition of a ListOffsets response, has the states of records for a share
	// group, as JSON. The response has it if the request names one partition and has TagWantStates,
	// whose value names the group and the first offset, as JSON. The client must be allowed to read
	// the topic and to describe the group.
	TagStates     = 10000
	TagWantStates = 10000
	// TagLastTick, in the same place, is the last tick of a schedule in ms since 1970, or 0: int64.
	// TagWantLastTick asks for it with the producer id of the schedule: int64.
	TagLastTick     = 10001
	TagWantLastTick = 10001

	// TagIsQueue, in a topic of a Metadata response, is 1 for a queue and 0 for another topic: int64.
	// So a client needs no right to see configs to find a queue. The response has it if the request
	// has TagWantIsQueue, which has no value.
	TagIsQueue     = 10005
	TagWantIsQueue = 10005
	// TagGather, in the same place, means that the messages without a key and an id belong into
	// partition 0, because the queue limits them or compares their content. It has no value.
	TagGather = 10012

	// TagAccessKey, in a CreateDelegationToken request, asks for an access key: a token that is valid
	// until it is deleted, and whose secret only the answer to this request has. It has no value.
	// A positive MaxLifetimeMs gives the key an end, which the answer has as ExpiryTimestampMs.
	TagAccessKey = 10000
	// TagReason, in a CreateDelegationToken response, names the limit at which the request was
	// refused, as text. Kafka's response has no message.
	TagReason = 10000

	// TagRepeated, in a partition of a Produce response, lists the records that were not stored because
	// they repeat earlier ones, as SetRepeatedTag encodes them. The response has it if there are any,
	// and if the partition in the request has TagWantRepeated, which has no value.
	TagRepeated     = 10000
	TagWantRepeated = 10000

	// TagSQSPort, in a DescribeCluster response, is the port at which the broker that answers serves
	// clients of Amazon SQS: int64. The response has it if there is one, and if the request has
	// TagWantSQSPort, which has no value.
	TagSQSPort     = 10020
	TagWantSQSPort = 10020

	// TagHealth, in a DescribeLogDirs response, is the state of the broker that answers: a Health as
	// JSON. The response has it if the request has TagWantHealth, which has no value.
	TagHealth     = 10000
	TagWantHealth = 10000

	// TagTotalSize, in a partition of a DescribeLogDirs response, is the size of the replica
	// with the records that only the archive has: int64. The response has it if the request has this
	// tag, without a value.
	TagTotalSize = 10030
)

// SetMillisTag adds a tagged field with a duration of at most 24 days, in milliseconds.
func SetMillisTag(tags *kmsg.Tags, tag uint32, d time.Duration) {
	tags.Set(tag, binary.BigEndian.AppendUint32(nil, uint32(min(d.Milliseconds(), math.MaxInt32))))
}

// MillisTag returns the duration in a tagged field, or 0 if there is no such field. It returns
// ErrMalformed if the value is negative or does not have 4 bytes.
func MillisTag(tags *kmsg.Tags, tag uint32) (d time.Duration, err error) {
	tags.Each(func(t uint32, value []byte) {
		if t != tag {
			return
		}
		if len(value) != 4 || value[0]&0x80 != 0 {
			err = fmt.Errorf("%w: tag %d is %x, not milliseconds", ErrMalformed, tag, value)
			return
		}
		d = time.Duration(binary.BigEndian.Uint32(value)) * time.Millisecond
	})
	return d, err
}

// SetDeliveryTag adds TagDelivery. A count of 0 means that it is not known, and adds nothing.
func SetDeliveryTag(tags *kmsg.Tags, count int16) {
	if count > 0 {
		tags.Set(TagDelivery, binary.BigEndian.AppendUint16(nil, uint16(count)))
	}
}

// DeliveryTag returns the count in TagDelivery, or 0 if there is no such field. It returns
// ErrMalformed if the value is not a positive int16.
func DeliveryTag(tags *kmsg.Tags) (count int16, err error) {
	tags.Each(func(t uint32, value []byte) {
		if t != TagDelivery {
			return
		}
		if len(value) == 2 {
			count = int16(binary.BigEndian.Uint16(value))
		}
		if count <= 0 {
			count, err = 0, fmt.Errorf("%w: tag %d is %x, not a delivery count", ErrMalformed, t, value)
		}
	})
	return count, err
}

// SetCountTag adds a tagged field with a count.
func SetCountTag(tags *kmsg.Tags, tag uint32, n int64) {
	tags.Set(tag, binary.BigEndian.AppendUint64(nil, uint64(n)))
}

// CountTag returns the count in a tagged field. ok is false if there is no such field.
func CountTag(tags *kmsg.Tags, tag uint32) (n int64, ok bool) {
	tags.Each(func(t uint32, value []byte) {
		if t == tag && len(value) == 8 {
			n, ok = int64(binary.BigEndian.Uint64(value)), true
		}
	})
	return n, ok
}

// HasTag reports whether there is a tagged field with this number.
func HasTag(tags *kmsg.Tags, tag uint32) (found bool) {
	tags.Each(func(t uint32, _ []byte) { found = found || t == tag })
	return found
}

// BytesTag returns the value of a tagged field, or nil if there is no such field.
func BytesTag(tags *kmsg.Tags, tag uint32) (found []byte) {
	tags.Each(func(t uint32, value []byte) {
		if t == tag {
			found = value
		}
	})
	return found
}

// OffsetRange is a range of offsets that includes First and Last.
type OffsetRange struct{ First, Last int64 }

// SetRangesTag adds a tagged field with ranges, which must be in order and have gaps between them.
// Each range is two uvarints: the distance of its first offset from the end of the range before it
// (or from 0), and its length.
func SetRangesTag(tags *kmsg.Tags, tag uint32, ranges []OffsetRange) {
	var value []byte
	next := int64(0)
	for _, r := range ranges {
		value = binary.AppendUvarint(value, uint64(r.First-next))
		next = r.Last + 1
		value = binary.AppendUvarint(value, uint64(next-r.First))
	}
	tags.Set(tag, value)
}

// RangesTag returns the ranges in a tagged field, or nil if there is no such field or it is
// malformed.
func RangesTag(tags *kmsg.Tags, tag uint32) (ranges []OffsetRange) {
	tags.Each(func(t uint32, value []byte) {
		if t == tag {
			ranges = decodeRanges(value)
		}
	})
	return ranges
}

func decodeRanges(b []byte) (ranges []OffsetRange) {
	next := int64(0)
	for len(b) > 0 {
		distance, n := binary.Uvarint(b)
		if n <= 0 {
			return nil
		}
		length, m := binary.Uvarint(b[n:])
		if m <= 0 || length == 0 || distance > uint64(math.MaxInt64-next) || length > uint64(math.MaxInt64-next)-distance {
			return nil
		}
		first := next + int64(distance)
		next = first + int64(length)
		ranges = append(ranges, OffsetRange{first, next - 1})
		b = b[n+m:]
	}
	return ranges
}

// Repeated is a record of a batch that was not stored, because it repeats the one with the offset
// Original.
type Repeated struct {
	Index    int32 // in the batch
	Original int64
}

// repeatedLen is the length of an encoded Repeated.
const repeatedLen = 4 + 8

// SetRepeatedTag adds a tagged field with repeated records: the index of each as an int32, and the
// offset of its original as an int64.
func SetRepeatedTag(tags *kmsg.Tags, tag uint32, all []Repeated) {
	value := make([]byte, 0, repeatedLen*len(all))
	for _, r := range all {
		value = binary.BigEndian.AppendUint32(value, uint32(r.Index))
		value = binary.BigEndian.AppendUint64(value, uint64(r.Original))
	}
	tags.Set(tag, value)
}

// RepeatedTag returns the repeated records in a tagged field, or nil if there is no such field.
func RepeatedTag(tags *kmsg.Tags, tag uint32) (all []Repeated) {
	tags.Each(func(t uint32, value []byte) {
		if t != tag {
			return
		}
		for ; len(value) >= repeatedLen; value = value[repeatedLen:] {
			all = append(all, Repeated{int32(binary.BigEndian.Uint32(value)), int64(binary.BigEndian.Uint64(value[4:]))})
		}
	})
	return all
}
