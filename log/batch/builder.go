package batch

import (
	"encoding/binary"
	"fmt"
	"slices"
)

// Producer identifies the idempotent producer of a batch.
type Producer struct {
	ID       int64
	Epoch    int16
	Sequence int32 // of the first record
}

// BuildOptions are the header fields of a batch that BuildRecords makes.
type BuildOptions struct {
	Codec         Codec
	Producer      *Producer // nil: none
	Transactional bool
	Control       bool // a transaction marker
	LogAppendTime bool
}

// Build makes an uncompressed data batch with one record for each value, for the coordinators'
// logs. Keys are null, a nil value is a null value, the base offset is 0, and there is no producer.
// timestamp is in ms. Build panics if there are no values.
func Build(values [][]byte, timestamp int64) Batch {
	if len(values) == 0 {
		panic("batch: build of an empty batch")
	}
	size := HeaderLen
	for _, v := range values {
		size += len(v) + 24
	}
	b := make(Batch, HeaderLen, size)
	for i, v := range values {
		b = appendRecord(b, Record{Value: v}, 0, int32(i))
	}
	b.putHeader(int32(len(values)), timestamp, timestamp, BuildOptions{})
	return b
}

// BuildRecords makes a data batch with base offset 0. Its records get consecutive offsets; their
// Offset fields are ignored. The base timestamp is that of the first record.
func BuildRecords(records []Record, opts BuildOptions) (Batch, error) {
	if len(records) == 0 {
		return nil, fmt.Errorf("build: %w: no records", ErrInvalidRecord)
	}
	base, largest := records[0].Timestamp, records[0].Timestamp
	size := HeaderLen
	for i, rec := range records {
		n := bodyLen(rec, rec.Timestamp-base, int32(i))
		size, largest = size+varintLen(int64(n))+n, max(largest, rec.Timestamp)
	}
	b := make(Batch, HeaderLen, size)
	for i, rec := range records {
		b = appendRecord(b, rec, rec.Timestamp-base, int32(i))
	}
	if opts.Codec != CodecNone {
		payload, err := Compress(opts.Codec, b[HeaderLen:])
		if err != nil {
			return nil, err
		}
		b = slices.Concat(b[:HeaderLen], payload)
	}
	if len(b) > MaxLen {
		return nil, fmt.Errorf("build: %w: %d bytes", ErrTooLarge, len(b)-HeaderLen)
	}
	b.putHeader(int32(len(records)), base, largest, opts)
	return b, nil
}

// putHeader fills in the header. The payload must be complete.
func (b Batch) putHeader(count int32, base, largest int64, opts BuildOptions) {
	attributes := uint16(opts.Codec)
	if opts.Transactional {
		attributes |= AttrTransactional
	}
	if opts.Control {
		attributes |= AttrControl
	}
	if opts.LogAppendTime {
		attributes |= AttrLogAppendTime
	}
	p := opts.Producer
	if p == nil {
		p = &Producer{ID: -1, Epoch: -1, Sequence: -1}
	}
	b[posMagic] = Magic
	binary.BigEndian.PutUint16(b[posAttributes:], attributes)
	binary.BigEndian.PutUint32(b[posLastOffsetDelta:], uint32(count-1))
	binary.BigEndian.PutUint64(b[posBaseTimestamp:], uint64(base))
	binary.BigEndian.PutUint64(b[posMaxTimestamp:], uint64(largest))
	binary.BigEndian.PutUint64(b[posProducerID:], uint64(p.ID))
	binary.BigEndian.PutUint16(b[posProducerEpoch:], uint16(p.Epoch))
	binary.BigEndian.PutUint32(b[posBaseSequence:], uint32(p.Sequence))
	binary.BigEndian.PutUint32(b[posCount:], uint32(count))
	b.seal()
}

func appendRecord(dst []byte, rec Record, timestampDelta int64, offsetDelta int32) []byte {
	dst = appendVarint(dst, int64(bodyLen(rec, timestampDelta, offsetDelta)))
	dst = append(dst, 0)
	dst = appendVarint(dst, timestampDelta)
	dst = appendVarint(dst, int64(offsetDelta))
	dst = appendField(dst, rec.Key)
	dst = appendField(dst, rec.Value)
	dst = appendVarint(dst, int64(len(rec.Headers)))
	for _, h := range rec.Headers {
		dst = appendVarint(dst, int64(len(h.Key)))
		dst = append(dst, h.Key...)
		dst = appendField(dst, h.Value)
	}
	return dst
}

func appendField(dst, value []byte) []byte {
	if value == nil {
		return append(dst, 1) // -1
	}
	dst = appendVarint(dst, int64(len(value)))
	return append(dst, value...)
}

func fieldLen(value []byte) int {
	if value == nil {
		return 1
	}
	return varintLen(int64(len(value))) + len(value)
}

func bodyLen(rec Record, timestampDelta int64, offsetDelta int32) int {
	n := 1 + varintLen(timestampDelta) + varintLen(int64(offsetDelta)) + fieldLen(rec.Key) + fieldLen(rec.Value) +
		varintLen(int64(len(rec.Headers)))
	for _, h := range rec.Headers {
		n += varintLen(int64(len(h.Key))) + len(h.Key) + fieldLen(h.Value)
	}
	return n
}
