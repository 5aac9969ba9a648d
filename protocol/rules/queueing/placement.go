package queueing

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
)

// Placement chooses the partitions of a queue's messages. Limits, order and deduplication hold within
// a partition, so all senders must agree on it.
type Placement struct {
	Partitions int
	Content    bool // the queue deduplicates by content
	Keyless    bool // the queue limits the messages without a key, which count as one key
}

// Of returns the partition of a message. fixed is false if any partition will do. id is the value
// of its IDHeader.
func (p Placement) Of(key, id, value []byte) (partition int32, fixed bool) {
	switch {
	case p.Partitions <= 1:
		return 0, true
	case key != nil:
		return PartitionOf(key, p.Partitions), true
	case p.Keyless, p.Content && (len(id) == 0 || bytes.Equal(id, ContentID(value))):
		return 0, true
	case len(id) > 0:
		return PartitionOf(id, p.Partitions), true
	}
	return 0, false
}

// Gathers says whether messages without a key and an id go to partition 0.
func (p Placement) Gathers() bool { return p.Content || p.Keyless }

// ContentID returns the id of a message without IDHeader, in a queue that deduplicates by content.
func ContentID(value []byte) []byte {
	sum := sha256.Sum256(value)
	return hex.AppendEncode(nil, sum[:])
}

// PartitionOf returns the partition to which Kafka's producers send a key. The hash is Kafka's variant
// of MurmurHash2.
func PartitionOf[K string | []byte](key K, partitions int) int32 {
	const seed, m = 0x9747b28c, 0x5bd1e995
	b := []byte(key)
	h := seed ^ uint32(len(b))
	for ; len(b) >= 4; b = b[4:] {
		k := binary.LittleEndian.Uint32(b) * m
		h = h*m ^ (k^k>>24)*m
	}
	if len(b) > 0 {
		var rest [4]byte
		copy(rest[:], b)
		h = (h ^ binary.LittleEndian.Uint32(rest[:])) * m
	}
	h = (h ^ h>>13) * m
	return int32((h^h>>15)&(1<<31-1)) % int32(partitions)
}

// Leaders has the facts of a topic that sending and acknowledging need.
type Leaders struct {
	ID      [16]byte
	Nodes   []int32 // by partition
	IsQueue bool
	// Content and Keyless are those of Placement.
	Content, Keyless bool
}

// DetachedPrefix begins the ids of detached members. Their locks end by timeout only, not with the
// member's connection or session, so one process can receive a record and another acknowledge it.
const DetachedPrefix = "detached-"
