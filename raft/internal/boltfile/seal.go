package boltfile

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Sum returns the CRC-32C of a key and its value.
func Sum(key, value []byte) uint32 {
	return crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, value)
}

// Seal returns a value with the Sum of it and its key at the end.
func Seal(key, value []byte) []byte {
	return binary.BigEndian.AppendUint32(bytes.Clone(value), Sum(key, value))
}

// Unseal is the inverse of Seal.
func Unseal(key, sealed []byte) (value []byte, ok bool) {
	value = sealed[:max(0, len(sealed)-crc32.Size)]
	return value, bytes.Equal(Seal(key, value), sealed)
}
