// Package wire encodes and decodes the fields of balsa's own records, snapshots and frames.
//
// A layout is one method that passes each field to a Fields, which either writes or reads it.
// Encoder and Decoder are the two directions below it. Only envelopes and packed formats, whose
// directions differ, use them directly.
package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// ErrTruncated means that the input ends within a field, or that a length in it is impossible.
var ErrTruncated = errors.New("truncated")

// Encoder appends fields to B.
type Encoder struct{ B []byte }

// U8 appends a byte.
func (e *Encoder) U8(v byte) { e.B = append(e.B, v) }

// U32 appends four bytes, big endian.
func (e *Encoder) U32(v uint32) { e.B = binary.BigEndian.AppendUint32(e.B, v) }

// U64 appends eight bytes, big endian.
func (e *Encoder) U64(v uint64) { e.B = binary.BigEndian.AppendUint64(e.B, v) }

// Uvarint appends an unsigned varint.
func (e *Encoder) Uvarint(v uint64) { e.B = binary.AppendUvarint(e.B, v) }

// Varint appends a signed, zigzag varint.
func (e *Encoder) Varint(v int64) { e.B = binary.AppendVarint(e.B, v) }

// ID appends a UUID.
func (e *Encoder) ID(v [16]byte) { e.B = append(e.B, v[:]...) }

// Str appends a length and the string.
func (e *Encoder) Str(s string) {
	e.Uvarint(uint64(len(s)))
	e.B = append(e.B, s...)
}

// Bytes appends a length and the bytes.
func (e *Encoder) Bytes(p []byte) {
	e.Uvarint(uint64(len(p)))
	e.B = append(e.B, p...)
}

// Optional appends 0 for nil. For a string it appends the length plus one, and the string.
func (e *Encoder) Optional(s *string) {
	if s == nil {
		e.Uvarint(0)
		return
	}
	e.Uvarint(uint64(len(*s)) + 1)
	e.B = append(e.B, *s...)
}

// Decoder takes fields off B. After the first failure all fields are zero and Err is set, so the
// caller checks only once, with End. A Decoder never panics, and allocates no more than the input's
// length allows.
type Decoder struct {
	B   []byte
	Err error
}

// Fail sets the decoder's error, unless it already has one.
func (d *Decoder) Fail(err error) {
	if d.Err == nil {
		d.Err = err
	}
	d.B = nil
}

// Take takes n bytes. The result shares memory with the input.
func (d *Decoder) Take(n uint64) []byte {
	if d.Err != nil || n > uint64(len(d.B)) {
		d.Fail(ErrTruncated)
		return nil
	}
	taken := d.B[:n:n]
	d.B = d.B[n:]
	return taken
}

// U8 takes a byte.
func (d *Decoder) U8() byte {
	if b := d.Take(1); b != nil {
		return b[0]
	}
	return 0
}

// Version takes a byte, and fails if it is not want.
func (d *Decoder) Version(want byte) {
	if v := d.U8(); d.Err == nil && v != want {
		d.Fail(fmt.Errorf("version %d, this node knows version %d", v, want))
	}
}

// U32 takes four bytes, big endian.
func (d *Decoder) U32() uint32 {
	if b := d.Take(4); b != nil {
		return binary.BigEndian.Uint32(b)
	}
	return 0
}

// U64 takes eight bytes, big endian.
func (d *Decoder) U64() uint64 {
	if b := d.Take(8); b != nil {
		return binary.BigEndian.Uint64(b)
	}
	return 0
}

// Uvarint takes an unsigned varint.
func (d *Decoder) Uvarint() uint64 {
	v, n := binary.Uvarint(d.B)
	return takeVarint(d, v, n)
}

// Varint takes a signed, zigzag varint.
func (d *Decoder) Varint() int64 {
	v, n := binary.Varint(d.B)
	return takeVarint(d, v, n)
}

func takeVarint[T uint64 | int64](d *Decoder, v T, n int) T {
	if n <= 0 {
		d.Fail(fmt.Errorf("%w, or a varint of more than 64 bits", ErrTruncated))
		return 0
	}
	d.B = d.B[n:]
	return v
}

// I32 takes a signed varint that fits in 32 bits.
func (d *Decoder) I32() int32 {
	v := d.Varint()
	if v != int64(int32(v)) {
		d.Fail(fmt.Errorf("number %d does not fit in 32 bits", v))
		return 0
	}
	return int32(v)
}

// ID takes a UUID.
func (d *Decoder) ID() (v [16]byte) {
	copy(v[:], d.Take(16))
	return v
}

// Str takes a string that was written by Encoder.Str.
func (d *Decoder) Str() string { return string(d.Take(d.Uvarint())) }

// Bytes takes bytes that were written by Encoder.Bytes. It returns a copy, or nil if there are
// none.
func (d *Decoder) Bytes() []byte { return append([]byte(nil), d.Take(d.Uvarint())...) }

// Optional takes a string that was written by Encoder.Optional.
func (d *Decoder) Optional() *string {
	n := d.Uvarint()
	if n == 0 {
		return nil
	}
	s := string(d.Take(n - 1))
	return &s
}

// Count takes the length of a list. least is the smallest size of an element. A length that the
// rest of the input cannot hold is an error, so the caller may allocate the list.
func (d *Decoder) Count(least uint64) int {
	n := d.Uvarint()
	if n > uint64(len(d.B))/least {
		d.Fail(fmt.Errorf("%w: a list of %d elements in %d bytes", ErrTruncated, n, len(d.B)))
		return 0
	}
	return int(n)
}

// End returns the decoder's error. Bytes that were not taken are an error, too.
func (d *Decoder) End() error {
	if d.Err == nil && len(d.B) != 0 {
		d.Fail(fmt.Errorf("%d bytes too many", len(d.B)))
	}
	return d.Err
}
