package wire

import (
	"cmp"
	"encoding/json/v2"
	"fmt"
	"maps"
	"math"
	"slices"

	"balsa/internal/invariant"
	"balsa/internal/jsonform"
)

// Message is a value with a binary layout. Fields passes each field to f, in the order of the
// layout. The same method writes and reads, so the two directions cannot differ. It must not change
// a value that it writes.
type Message interface{ Fields(f *Fields) }

// Fields writes fields to an Encoder, or reads them from a Decoder. After the first field that
// cannot be read, all further fields are zero.
type Fields struct {
	w *Encoder // nil when reading
	r *Decoder // nil when writing
}

// Fields returns Fields that write to e.
func (e *Encoder) Fields() *Fields { return &Fields{w: e} }

// Fields returns Fields that read from d.
func (d *Decoder) Fields() *Fields { return &Fields{r: d} }

// Writer is an Encoder with its Fields in one allocation, for layouts behind an interface.
type Writer struct {
	Encoder
	Fields Fields
}

// NewWriter returns a Writer that appends to b.
func NewWriter(b []byte) *Writer {
	w := &Writer{Encoder: Encoder{b}}
	w.Fields.w = &w.Encoder
	return w
}

// Append appends the bytes of m to b.
func Append(b []byte, m Message) []byte {
	e := Encoder{b}
	m.Fields(&Fields{w: &e})
	return e.B
}

// Decode reads m from b. Bytes that remain are an error.
func Decode(b []byte, m Message) error {
	d := Decoder{B: b}
	m.Fields(d.Fields())
	return d.End()
}

// Reading reports whether the fields are read. Few layouts need to know.
func (f *Fields) Reading() bool { return f.r != nil }

// More reports whether f reads and has bytes left.
func (f *Fields) More() bool { return f.r != nil && len(f.r.B) > 0 }

// Fail ends reading with an error, for a value that makes no sense. It does nothing when writing,
// or after an earlier error.
func (f *Fields) Fail(err error) {
	if f.r != nil {
		f.r.Fail(err)
	}
}

// Version is a byte that must have the value v.
func (f *Fields) Version(v uint8) {
	if f.w != nil {
		f.w.U8(v)
	} else {
		f.r.Version(v)
	}
}

// Bool is a byte that is 1 or 0. Any other byte is an error.
func (f *Fields) Bool(v *bool) {
	if unknown := f.Bits(v); unknown != 0 {
		f.Fail(fmt.Errorf("a flag has the bits %#x, want 0 or 1", unknown))
	}
}

// Bits is a byte of flags. The first flag is the lowest bit. When reading, Bits returns the set
// bits that have no flag.
func (f *Fields) Bits(flags ...*bool) (unknown byte) {
	var bits byte
	if f.w != nil {
		for i, flag := range flags {
			if *flag {
				bits |= 1 << i
			}
		}
		f.w.U8(bits)
		return 0
	}
	bits = f.r.U8()
	for i, flag := range flags {
		*flag = bits&(1<<i) != 0
	}
	return bits >> len(flags) << len(flags)
}

// Str is a length and a string.
func (f *Fields) Str(v *string) {
	if f.w != nil {
		f.w.Str(*v)
	} else {
		*v = f.r.Str()
	}
}

// Optional is 0 for nil. For a string it is the length plus one, and the string.
func (f *Fields) Optional(v **string) {
	if f.w != nil {
		f.w.Optional(*v)
	} else {
		*v = f.r.Optional()
	}
}

// Bytes is a length and bytes. Reading copies them, and gives nil if there are none.
func Bytes[T ~[]byte](f *Fields, v *T) {
	if f.w != nil {
		f.w.Bytes(*v)
	} else {
		*v = f.r.Bytes()
	}
}

// Raw is n bytes, without a length. When reading, they share the memory of the input.
func (f *Fields) Raw(v *[]byte, n uint64) {
	if f.w != nil {
		f.w.B = append(f.w.B, *v...)
	} else {
		*v = f.r.Take(n)
	}
}

// Rest is all bytes up to the end of the input. When reading, they share its memory.
func (f *Fields) Rest(v *[]byte) {
	if f.w != nil {
		f.w.B = append(f.w.B, *v...)
	} else {
		*v = f.r.Take(uint64(len(f.r.B)))
	}
}

// JSON is a value as JSON, up to the end of the message.
func (f *Fields) JSON(v any) {
	var b []byte
	var err error
	if !f.Reading() {
		b, err = json.Marshal(v, jsonform.Stable)
		invariant.Check(err == nil, "encode %T: %v", v, err)
	}
	if f.Rest(&b); f.Reading() {
		if err := json.Unmarshal(b, v, jsonform.Lenient); err != nil {
			f.Fail(err)
		}
	}
}

// Byte is a number in one byte.
func Byte[T ~uint8 | ~int8 | ~int](f *Fields, v *T) {
	if f.w != nil {
		f.w.U8(uint8(*v))
	} else {
		*v = T(f.r.U8())
	}
}

// Int is a signed varint. A number that does not fit in T is an error.
func Int[T ~int8 | ~int16 | ~int32 | ~int64](f *Fields, v *T) {
	if f.w != nil {
		f.w.Varint(int64(*v))
		return
	}
	n := f.r.Varint()
	if *v = T(n); int64(*v) != n {
		f.r.Fail(fmt.Errorf("number %d is out of range", n))
		*v = 0
	}
}

// Uint is an unsigned varint. A number that does not fit in T is an error.
func Uint[T ~uint16 | ~uint32 | ~uint64](f *Fields, v *T) {
	if f.w != nil {
		f.w.Uvarint(uint64(*v))
		return
	}
	n := f.r.Uvarint()
	if *v = T(n); uint64(*v) != n {
		f.r.Fail(fmt.Errorf("number %d is out of range", n))
		*v = 0
	}
}

// Fixed16 is a number in two bytes, big endian.
func Fixed16[T ~int16 | ~uint16](f *Fields, v *T) {
	high, low := uint8(uint16(*v)>>8), uint8(*v)
	Byte(f, &high)
	Byte(f, &low)
	if f.Reading() {
		*v = T(high)<<8 | T(low)
	}
}

// Fixed32 is a number in four bytes, big endian.
func Fixed32[T ~int32 | ~uint32](f *Fields, v *T) {
	if f.w != nil {
		f.w.U32(uint32(*v))
	} else {
		*v = T(f.r.U32())
	}
}

// Fixed64 is a number in eight bytes, big endian.
func Fixed64[T ~int64 | ~uint64](f *Fields, v *T) {
	if f.w != nil {
		f.w.U64(uint64(*v))
	} else {
		*v = T(f.r.U64())
	}
}

// Float is an IEEE 754 number in eight bytes, big endian.
func (f *Fields) Float(v *float64) {
	if f.w != nil {
		f.w.U64(math.Float64bits(*v))
	} else {
		*v = math.Float64frombits(f.r.U64())
	}
}

// ID is a UUID.
func ID[T ~[16]byte](f *Fields, v *T) {
	if f.w != nil {
		f.w.ID(*v)
	} else {
		*v = f.r.ID()
	}
}

// Pointer is a Bool that says whether there is a value, and then the value.
func Pointer[T any](f *Fields, v **T, value func(*T)) {
	present := *v != nil
	if f.Bool(&present); !present {
		return
	}
	if f.r != nil {
		*v = new(T)
	}
	value(*v)
}

// List is a number of elements and the elements. least is the smallest size of an element in bytes.
// A number that the input cannot hold is refused before memory is allocated. Reading gives a list
// that is not nil.
func List[T any](f *Fields, v *[]T, least uint64, element func(*T)) {
	if f.w != nil {
		f.w.Uvarint(uint64(len(*v)))
	} else {
		*v = make([]T, f.r.Count(least))
	}
	for i := range *v {
		element(&(*v)[i])
	}
}

// ListOrNil is List, but reading gives nil for a list without elements.
func ListOrNil[T any](f *Fields, v *[]T, least uint64, element func(*T)) {
	if List(f, v, least, element); f.r != nil && len(*v) == 0 {
		*v = nil
	}
}

// Strings is a ListOrNil of strings.
//
//go:noinline // inlined into another package, the generic call would move f to the heap
func (f *Fields) Strings(v *[]string) { ListOrNil(f, v, 1, f.Str) }

// Map is a number of entries and the entries, ordered by their keys: equal maps have equal bytes.
// least is the smallest size of an entry, as for List. Reading gives a map that is not nil.
func Map[M ~map[K]V, K comparable, V any](f *Fields, m *M, least uint64, compare func(K, K) int, entry func(*K, *V)) {
	var e, zero struct { // one variable for all entries, because it escapes to the heap
		key   K
		value V
	}
	if f.w != nil {
		f.w.Uvarint(uint64(len(*m)))
		for _, key := range slices.SortedFunc(maps.Keys(*m), compare) {
			e.key, e.value = key, (*m)[key]
			entry(&e.key, &e.value)
		}
		return
	}
	n := f.r.Count(least)
	*m = make(M, n)
	for range n {
		e = zero
		entry(&e.key, &e.value)
		(*m)[e.key] = e.value
	}
}

// StringMap is a Map of strings. Reading gives nil for a map without entries.
func (f *Fields) StringMap(m *map[string]string) {
	Map(f, m, 2, cmp.Compare, func(key, value *string) {
		f.Str(key)
		f.Str(value)
	})
	if f.r != nil && len(*m) == 0 {
		*m = nil
	}
}

// Entries are the entries of a map, in any order, up to the end of the message.
func Entries[K comparable, V any](f *Fields, m *map[K]V, entry func(*K, *V)) {
	if !f.Reading() {
		for k, v := range *m {
			entry(&k, &v)
		}
		return
	}
	*m = map[K]V{}
	for f.More() {
		var k K
		var v V
		entry(&k, &v)
		(*m)[k] = v
	}
}

// Nothing reports whether the message has no bytes. When writing, absent says so.
func (f *Fields) Nothing(absent bool) bool {
	if f.Reading() {
		return !f.More()
	}
	return absent
}
