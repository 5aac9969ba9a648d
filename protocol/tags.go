package protocol

import (
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/tagged"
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

// SetDeliveryTag adds tagged.Delivery. A count of 0 means that it is not known, and adds nothing.
func SetDeliveryTag(tags *kmsg.Tags, count int16) {
	if count > 0 {
		tags.Set(tagged.Delivery, binary.BigEndian.AppendUint16(nil, uint16(count)))
	}
}

// DeliveryTag returns the count in tagged.Delivery, or 0 if there is no such field. It returns
// ErrMalformed if the value is not a positive int16.
func DeliveryTag(tags *kmsg.Tags) (count int16, err error) {
	tags.Each(func(t uint32, value []byte) {
		if t != tagged.Delivery {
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
