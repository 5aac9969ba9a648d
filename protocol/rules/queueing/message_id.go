package queueing

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"strings"
)

// MessageID returns the id of a message: a UUID that is the same at each delivery, on every node.
func MessageID(topic [16]byte, partition int32, offset int64) [16]byte {
	var place [16 + 4 + 8]byte
	copy(place[:], topic[:])
	binary.BigEndian.PutUint32(place[16:], uint32(partition))
	binary.BigEndian.PutUint64(place[20:], uint64(offset))
	sum := sha256.Sum256(place[:])
	sum[6], sum[8] = sum[6]&0x0f|0x80, sum[8]&0x3f|0x80 // version 8, RFC 9562
	return [16]byte(sum[:16])
}

// ParseMessageID reads the text of a UUID.
func ParseMessageID(text string) (id [16]byte, ok bool) {
	b, err := hex.DecodeString(strings.ReplaceAll(text, "-", ""))
	if err != nil || len(b) != len(id) {
		return id, false
	}
	return [16]byte(b), true
}
