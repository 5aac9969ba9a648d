package schemas

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/twmb/avro/atype"
)

// sortMaps sorts the entries of each map in a value that the library has encoded, in place. It
// returns the bytes behind the value. The library writes them in a random order, but partitioning,
// compaction and deduplication need equal bytes for equal values.
func sortMaps(t *avroType, b []byte) (rest []byte) {
	switch t.Type {
	case atype.Null:
		return b
	case atype.Boolean:
		return b[1:]
	case atype.Float:
		return b[4:]
	case atype.Double:
		return b[8:]
	case atype.Fixed:
		return b[t.Size:]
	case atype.Record:
		for _, field := range t.children {
			b = sortMaps(field, b)
		}
		return b
	}
	n, b := cutLong(b)
	switch t.Type {
	case atype.String, atype.Bytes:
		return b[n:]
	case avroUnion:
		return sortMaps(t.children[n], b)
	case atype.Array, atype.Map:
		for n > 0 {
			n, b = cutLong(sortBlock(t, n, b))
		}
	}
	return b
}

// sortBlock is sortMaps for n elements of an array, or n entries of a map.
func sortBlock(t *avroType, n int64, block []byte) (rest []byte) {
	var entries [][]byte
	for rest = block; n > 0; n-- {
		if t.Type == atype.Array {
			rest = sortMaps(t.children[0], rest)
			continue
		}
		entry := rest
		length, key := cutLong(entry)
		rest = sortMaps(t.children[0], key[length:])
		entries = append(entries, entry[:len(entry)-len(rest)])
	}
	slices.SortFunc(entries, bytes.Compare)
	copy(block, bytes.Join(entries, nil))
	return rest
}

func cutLong(b []byte) (int64, []byte) {
	n, size := binary.Varint(b)
	return n, b[size:]
}
