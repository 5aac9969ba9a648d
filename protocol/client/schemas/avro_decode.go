package schemas

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"math"
	"unicode/utf8"
	"uuid"

	"github.com/twmb/avro"
	"github.com/twmb/avro/atype"

	"balsa/internal/human"
	"balsa/protocol/rules/schemadef"
)

// avroReader writes Avro's binary encoding as JSON. The library's decoder has no limit for a whole
// value: records and nulls take no bytes, so it would build gigabytes from a short input.
type avroReader struct {
	data  []byte
	out   *jsontext.Encoder
	limit int64 // of out
	err   error // the first one
}

func (c *avroCodec) decode(payload []byte, _ string) ([]byte, error) {
	var text bytes.Buffer
	r := &avroReader{data: payload, limit: int64(schemadef.BudgetFor(payload))}
	r.out = jsontext.NewEncoder(&text, jsontext.AllowDuplicateNames(true), jsontext.EscapeForJS(true))
	if c.omitsLength() {
		r.data = append(binary.AppendVarint(nil, int64(len(payload))), payload...)
	}
	r.value(c.root, 0)
	if len(r.data) > 0 {
		r.fail(fmt.Errorf("%s left after the value", human.Plural(int64(len(r.data)), "byte")))
	}
	return bytes.TrimSuffix(text.Bytes(), []byte("\n")), r.err
}

// omitsLength is true if the whole schema is "bytes", even with a logical type such as decimal.
// Confluent's serializers then write no length.
func (c *avroCodec) omitsLength() bool { return c.root.Type == atype.Bytes }

func (r *avroReader) fail(err error) { r.err = cmp.Or(r.err, err) }

func (r *avroReader) print(value any) { r.fail(json.MarshalEncode(r.out, value)) }

func (r *avroReader) write(token jsontext.Token) { r.fail(r.out.WriteToken(token)) }

func (r *avroReader) long() int64 {
	n, length := binary.Varint(r.data)
	if length <= 0 {
		r.fail(io.ErrUnexpectedEOF)
		return 0
	}
	r.data = r.data[length:]
	return n
}

// take returns the next n bytes. After a failure it returns enough zeros for any number.
func (r *avroReader) take(n int64) (taken []byte) {
	if n < 0 || n > int64(len(r.data)) {
		r.fail(io.ErrUnexpectedEOF)
		return make([]byte, 8)
	}
	taken, r.data = r.data[:n], r.data[n:]
	return taken
}

// index reads the choice of a union or an enum.
func (r *avroReader) index(t *avroType, choices int) (int64, bool) {
	n := r.long()
	if n < 0 || n >= int64(choices) {
		r.fail(fmt.Errorf("%s has no index %d", t.tag, n))
	}
	return n, r.err == nil
}

func (r *avroReader) value(t *avroType, depth int) {
	if depth > schemadef.MaxDepth {
		r.fail(schemadef.ErrTooDeep)
		return
	}
	switch t.Type {
	case atype.Record:
		r.write(jsontext.BeginObject)
		for i := 0; i < len(t.children) && r.err == nil; i++ {
			r.member(t.Fields[i].Name, t.children[i], depth)
		}
		r.write(jsontext.EndObject)
	case avroUnion:
		switch i, ok := r.index(t, len(t.children)); {
		case !ok:
		case t.ambiguous() && t.children[i].Type != atype.Null:
			r.write(jsontext.BeginObject)
			r.member(t.children[i].tag, t.children[i], depth)
			r.write(jsontext.EndObject)
		default:
			r.value(t.children[i], depth)
		}
	case atype.Array:
		r.blocks(jsontext.BeginArray, jsontext.EndArray, func() { r.value(t.children[0], depth+1) })
	case atype.Map:
		r.blocks(jsontext.BeginObject, jsontext.EndObject, func() { r.member(r.text(), t.children[0], depth) })
	default:
		r.print(r.scalar(t))
	}
	if r.out.OutputOffset() > r.limit {
		r.fail(schemadef.ErrTooLarge)
	}
}

func (r *avroReader) member(name string, t *avroType, depth int) {
	r.write(jsontext.String(name))
	r.value(t, depth+1)
}

// blocks reads the elements of an array or a map.
func (r *avroReader) blocks(begin, end jsontext.Token, element func()) {
	r.write(begin)
	for count := r.long(); count != 0 && r.err == nil; count = r.long() {
		if count < 0 { // the size of the block follows
			count, _ = -count, r.long()
		}
		for ; count != 0 && r.err == nil; count-- {
			element()
		}
	}
	r.write(end)
}

func (r *avroReader) text() string {
	data := r.take(r.long())
	if !utf8.Valid(data) {
		r.fail(errors.New("a string is not UTF-8"))
	}
	return string(data)
}

func (r *avroReader) scalar(t *avroType) any {
	switch t.Type {
	case atype.Boolean:
		return r.take(1)[0] == 1
	case atype.Int, atype.Long:
		n := r.long()
		if t.Type == atype.Int && n != int64(int32(n)) {
			r.fail(fmt.Errorf("%d is too large for an int", n))
		}
		if text, ok := t.time().format(n); ok {
			return text
		}
		return n
	case atype.Float:
		return floatForJSON(math.Float32frombits(binary.LittleEndian.Uint32(r.take(4))))
	case atype.Double:
		return floatForJSON(math.Float64frombits(binary.LittleEndian.Uint64(r.take(8))))
	case atype.String:
		return r.text()
	case atype.Bytes:
		return r.logicalBytes(t, r.take(r.long()))
	case atype.Fixed:
		return r.logicalBytes(t, r.take(int64(t.Size)))
	case atype.Enum:
		if i, ok := r.index(t, len(t.Symbols)); ok {
			return t.Symbols[i]
		}
	}
	return nil
}

func (r *avroReader) logicalBytes(t *avroType, data []byte) any {
	switch {
	case r.err != nil:
	case t.isDecimal() &&
		(len(data) > schemadef.MaxDigits*2/5 || t.Scale > schemadef.MaxDigits): // a byte holds 2.4 digits
		r.fail(schemadef.ErrLongNumber)
	case t.isDecimal():
		return jsontext.Value(avro.RatFromBytes(data, t.Scale).FloatString(t.Scale))
	case t.isUUID():
		return uuid.UUID(data)
	}
	return data
}

func (t *avroType) isDecimal() bool { return t.LogicalType == atype.Decimal && t.Precision > 0 }

func (t *avroType) isUUID() bool {
	return t.LogicalType == atype.UUID && t.Type == atype.Fixed && t.Size == len(uuid.UUID{})
}

func floatForJSON[F float32 | float64](f F) any {
	switch {
	case math.IsNaN(float64(f)):
		return "NaN"
	case math.IsInf(float64(f), 1):
		return "Infinity"
	case math.IsInf(float64(f), -1):
		return "-Infinity"
	}
	return f
}
