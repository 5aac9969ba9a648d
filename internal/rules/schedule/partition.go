package schedule

import "encoding/binary"

// PartitionOf returns the partition to which Kafka's producers send a key. A schedule sends there
// too, so that limits and order by key hold. The hash is Kafka's variant of MurmurHash2.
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
