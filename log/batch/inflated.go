package batch

import (
	"cmp"
	"encoding/binary"
	"slices"
)

// Inflated is a batch whose records are decompressed and located, so that picking some costs only
// their bytes. It never changes.
type Inflated struct {
	header  [HeaderLen]byte
	payload []byte
	owned   bool // payload is no part of the stored batch
	records []located
}

// located is a record in Inflated.payload.
type located struct {
	offset Offset
	end    int
}

// Inflate decompresses b. limit is the maximum decompressed size in bytes. visit is called with each
// record, which is valid only during the call. The result uses the memory of b if that is not compressed.
func (b Batch) Inflate(limit int64, visit func(*Record)) (*Inflated, error) {
	h, err := ParseHeader(b)
	if err != nil || int(h.Length) > len(b) {
		return nil, cmp.Or(err, ErrCorrupt)
	}
	in := &Inflated{header: [HeaderLen]byte(b), payload: b[HeaderLen:h.Length]}
	if in.owned = h.Codec() != CodecNone; in.owned {
		if in.payload, err = Decompress(h.Codec(), in.payload, limit); err != nil {
			return nil, err
		}
	}
	in.records = make([]located, 0, min(max(int(h.Count), 0), len(in.payload)))
	r := Records{header: h, rest: in.payload, left: h.Count}
	for r.Next() {
		visit(&r.rec)
		in.records = append(in.records, located{r.rec.Offset, len(in.payload) - len(r.rest)})
	}
	return in, r.err
}

// Size returns the bytes of memory that it takes beside the stored batch.
func (in *Inflated) Size() int {
	const locatedBytes = 16
	size := HeaderLen + cap(in.records)*locatedBytes
	if in.owned {
		size += cap(in.payload)
	}
	return size
}

// Pick returns a batch without compression that has only the records in some ranges of offsets, and the
// same place in the log. Each range is a first and a last offset, and they ascend.
func (in *Inflated) Pick(ranges ...[2]Offset) Batch {
	out, count := Batch(slices.Clone(in.header[:])), 0
	for _, r := range ranges {
		from, to := in.search(r[0]), in.search(r[1]+1)
		out, count = append(out, in.payload[in.start(from):in.start(to)]...), count+to-from
	}
	binary.BigEndian.PutUint16(out[posAttributes:], uint16(out.Attributes()&^AttrCodec))
	binary.BigEndian.PutUint32(out[posCount:], uint32(count))
	out.seal()
	return out
}

// search returns the number of records below an offset.
func (in *Inflated) search(o Offset) int {
	i, _ := slices.BinarySearchFunc(in.records, o, func(r located, o Offset) int { return cmp.Compare(r.offset, o) })
	return i
}

// start returns the position of record i in the payload.
func (in *Inflated) start(i int) int {
	if i == 0 {
		return 0
	}
	return in.records[i-1].end
}
