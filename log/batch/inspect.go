package batch

import (
	"bytes"
	"encoding/binary"
)

// MaxInspected is the length at which Inspect may cut keys and values off, in bytes.
const MaxInspected = 4096

// Inspection asks Inspect for keys and headers.
type Inspection struct {
	Prefix    string    // of the keys of the wanted headers, in any letter case; not empty
	AllKeys   bool      // Inspector.Record is also wanted for records without such a header
	Inspector Inspector // nil: Inspect only validates
}

// Inspector sees parts of records while their batch is validated. The batch may still turn out to be
// invalid. The slices are valid only during a call, and null is nil.
type Inspector interface {
	// Header gets a wanted header of the next record.
	Header(key, value []byte)
	// Record follows the headers of a record. index counts from 0.
	Record(index int32, key []byte)
}

// wants says whether a header is wanted. p begins with its key, including the length.
func (in *Inspection) wants(p []byte) bool {
	n, at := varint(p, 0)
	size := len(in.Prefix)
	return at >= 0 && n >= int64(size) && len(p)-at >= size && p[at]|0x20 == in.Prefix[0]|0x20 &&
		bytes.EqualFold(p[at:at+size], []byte(in.Prefix))
}

// header shows a well-formed header to the Inspector.
func (in *Inspection) header(p []byte) {
	key, i := field(p, 0)
	value, _ := field(p, i)
	in.Inspector.Header(key, value)
}

// largeHeader reads the next header of a large record if it is wanted.
func (in *Inspection) largeHeader(b *bounded) (wanted bool) {
	if p, _ := b.r.Peek(binary.MaxVarintLen64 + len(in.Prefix)); !in.wants(p) { // b.bytes reports what is missing
		return false
	}
	if key, value := b.head(false), b.head(true); b.err == nil {
		in.Inspector.Header(key, value)
	}
	return true
}

// head skips a length-prefixed field, and returns a copy of its first MaxInspected bytes.
func (b *bounded) head(nullable bool) []byte {
	n := b.varint()
	if n == -1 && nullable {
		return nil
	}
	p, _ := b.r.Peek(int(max(0, min(n, MaxInspected)))) // skip reports what is missing
	head := append([]byte{}, p...)
	b.skip(n)
	return head
}
