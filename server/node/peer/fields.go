package peer

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/invariant"
	"balsa/internal/wire"
)

// Message is a request or an answer. Fields passes each field to f, in the order of the encoding.
// The same method writes the message and reads it. It must not change a message that it writes.
type Message interface{ Fields(f *Fields) }

// message is the constraint for types whose pointers are Messages.
type message[T any] interface {
	*T
	Message
}

// Fields writes the fields of a message, or reads them. After the first field that cannot be read,
// all further ones are zero. It is the codec of the broker's records, under the names that programs
// may use.
type Fields wire.Fields

func (f *Fields) wire() *wire.Fields { return (*wire.Fields)(f) }

// Encode returns the bytes of a message.
func Encode(m Message) []byte { return appendMessage(nil, m) }

func appendMessage(b []byte, m Message) []byte {
	e := wire.Encoder{B: b}
	m.Fields((*Fields)(e.Fields()))
	return e.B
}

// ErrMalformed means that a message could not be read.
var ErrMalformed = errors.New("malformed message")

// Decode reads a message. Fields of type []byte share memory with b.
func Decode(b []byte, m Message) error {
	d := wire.Decoder{B: b}
	m.Fields((*Fields)(d.Fields()))
	if err := d.End(); err != nil {
		return fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return nil
}

// Fail ends reading with an error, for a value that makes no sense. It does nothing when writing.
func (f *Fields) Fail(err error) { f.wire().Fail(err) }

// Reading reports whether the fields are read. Few messages need to know.
func (f *Fields) Reading() bool { return f.wire().Reading() }

// Version is a byte that must have the value v.
func (f *Fields) Version(v uint8) { f.wire().Version(v) }

// Bool is a byte that is 1 or 0. Any other byte reads as false.
func (f *Fields) Bool(v *bool) {
	var b uint8
	if *v {
		b = 1
	}
	if Byte(f, &b); f.Reading() {
		*v = b == 1
	}
}

// Str is a length and a string.
func (f *Fields) Str(v *string) { f.wire().Str(v) }

// Rest is all bytes up to the end of the message. When reading, they share its memory.
func (f *Fields) Rest(v *[]byte) { f.wire().Rest(v) }

// JSON is a value as JSON, up to the end of the message.
func (f *Fields) JSON(v any) {
	var b []byte
	var err error
	if !f.Reading() {
		b, err = json.Marshal(v)
		invariant.Check(err == nil, "encode %T: %v", v, err)
	}
	if f.Rest(&b); f.Reading() {
		if err := json.Unmarshal(b, v); err != nil {
			f.Fail(err)
		}
	}
}

// Byte is a number in one byte.
func Byte[T ~uint8 | ~int8](f *Fields, v *T) { wire.Byte(f.wire(), v) }

// Int is a signed varint.
func Int[T ~int8 | ~int16 | ~int32 | ~int64](f *Fields, v *T) { wire.Int(f.wire(), v) }

// Uint is an unsigned varint.
func Uint[T ~uint32 | ~uint64](f *Fields, v *T) { wire.Uint(f.wire(), v) }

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
func Fixed32[T ~int32 | ~uint32](f *Fields, v *T) { wire.Fixed32(f.wire(), v) }

// Fixed64 is a number in eight bytes, big endian.
func Fixed64[T ~int64 | ~uint64](f *Fields, v *T) { wire.Fixed64(f.wire(), v) }

// ID is a UUID.
func ID[T ~[16]byte](f *Fields, v *T) { wire.ID(f.wire(), v) }

// List is a number of elements and the elements. least is the smallest size of one: a message that
// promises more elements than fit in it is refused before memory is allocated.
func List[T any](f *Fields, v *[]T, least uint64, element func(*T)) {
	wire.List(f.wire(), v, least, element)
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
	for f.wire().More() {
		var k K
		var v V
		entry(&k, &v)
		(*m)[k] = v
	}
}

// Nothing reports whether the message has no bytes. When writing, absent says so.
func (f *Fields) Nothing(absent bool) bool {
	if f.Reading() {
		return !f.wire().More()
	}
	return absent
}

// Empty is a message without content. What an answer of a later release may contain is ignored.
type Empty struct{}

// Fields implements Message.
func (*Empty) Fields(f *Fields) { f.Rest(new([]byte)) }

// Errors are the outcomes of several operations, in their order. Only the Kafka error codes are
// sent. An error without one arrives as UNKNOWN_SERVER_ERROR.
type Errors []error

// Fields implements Message.
func (e *Errors) Fields(f *Fields) {
	f.Version(1)
	List(f, (*[]error)(e), 1, func(err *error) { Error(f, err) })
}

// Complete returns err, or an error if an answer does not have the n elements that were asked for.
func Complete[T any](answer []T, n int, err error) error {
	if err == nil && len(answer) != n {
		return fmt.Errorf("%w: %d answers to %d questions", ErrMalformed, len(answer), n)
	}
	return err
}

// Error is the Kafka error code of an error, or 0 for nil.
func Error(f *Fields, err *error) {
	code := Code(*err)
	Int(f, &code)
	if f.Reading() {
		*err = kerr.ErrorForCode(code)
	}
}

// Code returns the code of the *kerr.Error in err, 0 for nil, or else UNKNOWN_SERVER_ERROR.
func Code(err error) int16 {
	var known *kerr.Error
	switch {
	case err == nil:
		return 0
	case errors.As(err, &known):
		return known.Code
	}
	return kerr.UnknownServerError.Code
}
