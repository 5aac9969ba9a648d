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
	records []located
}

// located is a record in Inflated.payload.
type located struct {
	offset Offset
	end    int
}

// Inflate decompresses b. limit is the maximum decompressed size in bytes. visit is called with each
// record, which is valid only during the call.
func (b Batch) Inflate(limit int64, visit func(*Record)) (*Inflated, error) {
	r := b.Records(limit)
	defer r.Close()
	in := &Inflated{payload: make([]byte, 0, len(b))}
	for r.Next() {
		visit(&r.rec)
		in.payload = append(appendVarint(in.payload, int64(len(r.raw))), r.raw...)
		in.records = append(in.records, located{r.rec.Offset, len(in.payload)})
	}
	copy(in.header[:], b)
	return in, r.err
}

// Size returns the bytes of memory that the batch takes.
func (in *Inflated) Size() int {
	const locatedBytes = 16
	return HeaderLen + cap(in.payload) + cap(in.records)*locatedBytes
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
