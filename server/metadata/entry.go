package metadata

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"balsa/internal/wire"
)

// formatVersion is the first byte of entries and snapshots.
const formatVersion = 1

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// ErrCorrupt means that an entry or snapshot is damaged.
var ErrCorrupt = errors.New("cluster metadata corrupt")

// Entry is the payload of an entry in the metadata group's log. It has the records of one decision.
type Entry struct {
	// Base is the version of the image that the decision was made from. An entry has no effect if
	// another one was applied since, because the decision did not take that into account. All
	// brokers ignore it alike. So a leader that has lost its leadership unknowingly does no harm.
	Base uint64
	// Nonce is a random number by which the proposer recognizes its entry.
	Nonce   uint64
	Records []Record
}

// Encode returns e in the format of FORMAT.md.
func (e Entry) Encode() []byte {
	var enc wire.Encoder
	enc.U8(formatVersion)
	enc.U64(e.Base)
	enc.U64(e.Nonce)
	return seal(appendRecords(enc.B, e.Records))
}

// DecodeEntry is the inverse of Encode.
func DecodeEntry(b []byte) (Entry, error) {
	d, err := unseal(b)
	if err != nil {
		return Entry{}, fmt.Errorf("decode metadata entry: %w", err)
	}
	e := Entry{Base: d.U64(), Nonce: d.U64()}
	if d.Err != nil {
		return Entry{}, fmt.Errorf("decode metadata entry: %w", d.Err)
	}
	if e.Records, err = decodeRecords(d.B); err != nil {
		return Entry{}, fmt.Errorf("decode metadata entry: %w", err)
	}
	return e, nil
}

// seal appends the CRC-32C of b, because bbolt, which stores the metadata group's log, does not
// checksum values.
func seal(b []byte) []byte {
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// unseal checks the checksum and the format version. It returns a decoder of the bytes in between.
func unseal(b []byte) (wire.Decoder, error) {
	if len(b) < 1+crc32.Size {
		return wire.Decoder{}, fmt.Errorf("%w: %d bytes", ErrCorrupt, len(b))
	}
	body, sum := b[:len(b)-crc32.Size], binary.BigEndian.Uint32(b[len(b)-crc32.Size:])
	if got := crc32.Checksum(body, castagnoli); got != sum {
		return wire.Decoder{}, fmt.Errorf("%w: checksum %08x, stored %08x", ErrCorrupt, got, sum)
	}
	if body[0] != formatVersion {
		return wire.Decoder{}, fmt.Errorf("format version %d is not known to this release", body[0])
	}
	return wire.Decoder{B: body[1:]}, nil
}
