// Package batch reads, checks and builds Kafka's record batches, version 2. A Batch is the stored
// bytes; its methods read and change them in place. The package does no I/O.
//
// All integers are big endian. The CRC-32C covers everything from the attributes on. Base offset,
// length, leader epoch and magic come before them, so a broker can number a batch without a new
// checksum.
package batch

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
)

type (
	// Offset is a record's position in its partition.
	Offset int64
	// Epoch is a leader epoch: the Raft term of the leader that numbered the batch.
	Epoch int32
)

var (
	// ErrCorrupt means that bytes were damaged or are missing: sizes disagree or the CRC is wrong.
	ErrCorrupt = errors.New("corrupt record batch")
	// ErrInvalidRecord means that the batch is undamaged but violates the format.
	ErrInvalidRecord = errors.New("invalid record batch")
	// ErrInvalidTimestamp means that a timestamp does not fit into 64 bits.
	ErrInvalidTimestamp = errors.New("invalid timestamp")
	// ErrUnsupportedFormat means message format v0 or v1, or an unknown later one.
	ErrUnsupportedFormat = errors.New("unsupported message format")
	// ErrUnsupportedCodec means a compression type that does not exist.
	ErrUnsupportedCodec = errors.New("unsupported compression type")
	// ErrTooLarge means that a batch exceeds a limit of size, of records or of decompressed bytes.
	ErrTooLarge = errors.New("record batch too large")
)

// HeaderLen is the length of a batch header, up to and including the record count.
const HeaderLen = 61

// Magic is the version of the only message format that is stored.
const Magic = 2

// MaxLen is the length of the longest possible batch, in bytes.
const MaxLen = 1<<31 - 1

// Byte positions of the header's fields.
const (
	posLength          = 8
	posEpoch           = 12
	posMagic           = 16
	posCRC             = 17
	posAttributes      = 21
	posLastOffsetDelta = 23
	posBaseTimestamp   = 27
	posMaxTimestamp    = 35
	posProducerID      = 43
	posProducerEpoch   = 51
	posBaseSequence    = 53
	posCount           = 57

	// prefixLen is the length of the base offset and the length field, which the length field does
	// not count.
	prefixLen = 12
)

// Bits of the attributes. attrInternal is balsa's own; Kafka has given no meaning to that bit.
const (
	AttrCodec         = 0x07
	AttrLogAppendTime = 0x08
	AttrTransactional = 0x10
	AttrControl       = 0x20
	AttrDeleteHorizon = 0x40
	attrInternal      = 1 << 14
)

// NoTimestamp is the timestamp of a record that has none.
const NoTimestamp = -1

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Batch is one whole record batch. All methods except Header require at least HeaderLen bytes.
type Batch []byte

// Header returns the header of a valid batch. It panics if the batch is not valid.
func (b Batch) Header() Header {
	h, err := ParseHeader(b)
	if err != nil {
		panic("batch: header of an invalid batch: " + err.Error())
	}
	return h
}

// Attributes returns the attribute bits.
func (b Batch) Attributes() int16 { return int16(binary.BigEndian.Uint16(b[posAttributes:])) }

// Codec returns the compression type. In a batch that was not validated it may be unknown.
func (b Batch) Codec() Codec { return Codec(b.Attributes() & AttrCodec) }

// IsInternal returns whether b is an internal batch, which consumers never see.
func (b Batch) IsInternal() bool { return b.Attributes()&attrInternal != 0 }

// Payload returns the bytes behind the header, as a sub-slice.
func (b Batch) Payload() []byte { return b[HeaderLen:] }

// Stamp sets the base offset and leader epoch in place. The CRC stays right, because it does not
// cover them.
func (b Batch) Stamp(o Offset, e Epoch) {
	binary.BigEndian.PutUint64(b, uint64(o))
	binary.BigEndian.PutUint32(b[posEpoch:], uint32(e))
}

// SetMaxTimestamp sets the largest timestamp and the timestamp type, and renews the CRC. With
// logAppendTime, ts is the timestamp of every record (message.timestamp.type=LogAppendTime).
func (b Batch) SetMaxTimestamp(ts int64, logAppendTime bool) {
	attributes := b.Attributes() &^ AttrLogAppendTime
	if logAppendTime {
		attributes |= AttrLogAppendTime
	}
	binary.BigEndian.PutUint16(b[posAttributes:], uint16(attributes))
	binary.BigEndian.PutUint64(b[posMaxTimestamp:], uint64(ts))
	b.seal()
}

// CheckCRC returns whether the checksum is right.
func (b Batch) CheckCRC() bool { return binary.BigEndian.Uint32(b[posCRC:]) == Checksum(b) }

// Checksum returns the CRC that b should have.
func Checksum(b []byte) uint32 { return crc32.Checksum(b[posAttributes:], castagnoli) }

// seal sets the length field and the CRC.
func (b Batch) seal() {
	binary.BigEndian.PutUint32(b[posLength:], uint32(len(b)-prefixLen))
	binary.BigEndian.PutUint32(b[posCRC:], Checksum(b))
}
