package batch

import (
	"fmt"
	"math"
)

// minRecordLen is the shortest record: its length and six one-byte fields.
const minRecordLen = 7

// DefaultMaxInflate is the default limit for the decompressed size of a batch. It is enough for the
// largest requests at ordinary ratios, and takes a fraction of a second to decompress.
const DefaultMaxInflate = 256 << 20

// Limits are the limits for batches of producers. Zero means no limit but the format's own, except
// for MaxInflate.
type Limits struct {
	MaxBytes   int   // of the batch as sent (max.message.bytes)
	MaxRecords int   // in one batch
	MaxInflate int64 // bytes of a compressed batch's records after decompression; zero means DefaultMaxInflate
	// MaxInflatedRecord limits each record of a compressed batch, in bytes after decompression
	// (max.decompressed.message.bytes).
	MaxInflatedRecord int64
	// HeaderPrefixes are no limit: Summary.HasHeaderPrefix tells whether a header's key begins with one
	// of them. Each has at most maxPrefixBytes.
	HeaderPrefixes []string
}

// Summary is the result of validating a batch.
type Summary struct {
	Header Header
	// MaxTimestamp is the largest timestamp of the records. It is NoTimestamp when no record has
	// one or all are before 1970. The header may have a wrong value: see Batch.SetMaxTimestamp.
	MaxTimestamp int64
	// MinTimestamp is the smallest timestamp of the records that have one; NoTimestamp when none
	// has. It is negative for times before 1970.
	MinTimestamp int64
	// WithoutKey is the number of records without a key. A compacted topic refuses them.
	WithoutKey int32
	// HasHeaderPrefix says that the key of some header begins with one of Limits.HeaderPrefixes.
	HasHeaderPrefix bool
}

// checkWhole checks that b is exactly one undamaged batch within the limit of size.
func checkWhole(b []byte, limits Limits) (Header, error) {
	if limits.MaxBytes > 0 && len(b) > limits.MaxBytes {
		return Header{}, fmt.Errorf("%w: %d bytes, at most %d allowed", ErrTooLarge, len(b), limits.MaxBytes)
	}
	h, err := ParseHeader(b)
	if err != nil {
		return Header{}, err
	}
	if int(h.Length) != len(b) {
		return Header{}, fmt.Errorf("%w: length field says %d bytes, there are %d", ErrCorrupt, h.Length, len(b))
	}
	if !Batch(b).CheckCRC() {
		return Header{}, fmt.Errorf("%w: CRC is %08x, field says %08x", ErrCorrupt, Checksum(b), h.CRC)
	}
	return h, nil
}

// Inspect checks a batch from a producer, and trusts nothing in it. These are the requirements:
//
//   - b is exactly one batch of format 2, and its CRC is right.
//   - It uses nothing that clients may not use: control and internal batches, unknown attributes.
//   - Its records are well-formed, have the offset deltas 0..n-1 and fill it exactly.
//   - No record has more than 100,000 headers.
//
// Compressed records are decompressed piece by piece and never held as a whole. As in Kafka, the
// attribute for log append time is accepted and has no meaning: the caller sets it.
//
// An Inspector sees keys and headers on the way, so a compressed batch is decompressed only once.
//
// Errors wrap ErrCorrupt, ErrInvalidRecord, ErrInvalidTimestamp, ErrUnsupportedFormat,
// ErrUnsupportedCodec or ErrTooLarge.
func Inspect(b []byte, limits Limits, in Inspection) (Summary, error) {
	h, err := checkWhole(b, limits)
	if err != nil {
		return Summary{}, err
	}
	if err := checkProduced(h, limits); err != nil {
		return Summary{}, err
	}
	w := walk{base: h.BaseTimestamp, count: h.Count, minTimestamp: math.MaxInt64, maxTimestamp: NoTimestamp}
	w.in, w.maxInflated, w.prefixes = in, limits.MaxInflatedRecord, limits.HeaderPrefixes
	if err := w.all(h.Codec(), b[HeaderLen:], limits.MaxInflate); err != nil {
		return Summary{}, err
	}
	if w.minTimestamp == math.MaxInt64 {
		w.minTimestamp = NoTimestamp
	}
	return Summary{
		Header: h, MaxTimestamp: w.maxTimestamp, MinTimestamp: w.minTimestamp, WithoutKey: w.withoutKey, HasHeaderPrefix: w.hasPrefix,
	}, nil
}

// checkProduced checks the header fields of a client's batch.
func checkProduced(h Header, limits Limits) error {
	const allowed = AttrCodec | AttrLogAppendTime | AttrTransactional
	switch {
	case h.Attributes&attrInternal != 0 || h.Attributes&AttrControl != 0:
		return fmt.Errorf("%w: clients may not write control batches", ErrInvalidRecord)
	case h.Attributes&^allowed != 0:
		return fmt.Errorf("%w: attributes %#x", ErrInvalidRecord, h.Attributes)
	case h.Codec() >= codecs:
		return fmt.Errorf("%w: %d", ErrUnsupportedCodec, h.Codec())
	case h.Count <= 0:
		return fmt.Errorf("%w: %d records", ErrInvalidRecord, h.Count)
	case h.LastOffsetDelta != h.Count-1:
		return fmt.Errorf("%w: last offset delta %d of %d records", ErrInvalidRecord, h.LastOffsetDelta, h.Count)
	case limits.MaxRecords > 0 && int(h.Count) > limits.MaxRecords:
		return fmt.Errorf("%w: %d records, at most %d allowed", ErrTooLarge, h.Count, limits.MaxRecords)
	case h.ProducerID < -1 || h.ProducerID >= 0 && (h.ProducerEpoch < 0 || h.BaseSequence < 0):
		return fmt.Errorf("%w: producer %d with epoch %d, sequence %d",
			ErrInvalidRecord, h.ProducerID, h.ProducerEpoch, h.BaseSequence)
	case h.IsTransactional() && h.ProducerID < 0:
		return fmt.Errorf("%w: transactional without a producer id", ErrInvalidRecord)
	}
	return nil
}
