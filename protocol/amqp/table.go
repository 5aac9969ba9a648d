package amqp

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"balsa/internal/invariant"
)

// Table is a field table, in the order of the wire. Its methods do not change it.
type Table []Field

// Field is an entry of a Table. Value is nil, or a bool, int8, uint8, int16, uint16, int32, uint32,
// int64, float32, float64, Decimal, Timestamp, string, []byte, []any or Table.
type Field struct {
	Name  string
	Value any
}

// Decimal is the number Value / 10^Scale.
type Decimal struct {
	Scale uint8
	Value int32
}

// Timestamp is a time in seconds since 1970.
type Timestamp uint64

// MaxDepth bounds the nesting of tables and arrays.
const MaxDepth = 64

// Get returns the value of the first field with a name.
func (t Table) Get(name string) (value any, ok bool) {
	for _, f := range t {
		if f.Name == name {
			return f.Value, true
		}
	}
	return nil, false
}

// Lookup returns the value of a field, if it has the type T.
func Lookup[T any](t Table, name string) (value T, ok bool) {
	v, _ := t.Get(name)
	value, ok = v.(T)
	return value, ok
}

// Int returns the value of a field, if it is an integer of any width.
func (t Table) Int(name string) (n int64, ok bool) {
	v, _ := t.Get(name)
	return Int(v)
}

// Without returns the table without the fields of a name.
func (t Table) Without(name string) Table {
	if _, ok := t.Get(name); !ok {
		return t
	}
	return slices.DeleteFunc(slices.Clone(t), func(f Field) bool { return f.Name == name })
}

// With returns the table with a field set.
func (t Table) With(name string, value any) Table {
	return append(slices.Clip(t.Without(name)), Field{name, value})
}

// Sorted returns the table in the order of its names.
func (t Table) Sorted() Table {
	return slices.SortedStableFunc(slices.Values(t), func(a, b Field) int { return cmp.Compare(a.Name, b.Name) })
}

// Encode returns the table as on the wire, with its length in front.
func (t Table) Encode() []byte {
	var c coder
	c.table(&t)
	return c.b
}

// DecodeTable is the inverse of Table.Encode.
func DecodeTable(b []byte) (t Table, err error) {
	c := coder{b: b, reading: true}
	c.table(&t)
	return t, c.end()
}

func (c *coder) table(t *Table) {
	if c.reading {
		c.readNested(func() {
			name := string(c.take(c.number(1)))
			*t = append(*t, Field{name, c.readValue()})
		})
		return
	}
	c.writeNested(func() {
		for _, f := range *t {
			c.shortStrings(&f.Name)
			c.writeValue(f.Value)
		}
	})
}

// readNested reads a length, and calls element until it has read that many bytes.
func (c *coder) readNested(element func()) {
	if c.depth++; c.depth > MaxDepth {
		c.fail(fmt.Errorf("tables and arrays are nested more than %d deep", MaxDepth))
	}
	inner := c.take(c.number(4))
	outer := c.b
	for c.b = inner; len(c.b) > 0; {
		element()
	}
	if c.depth--; c.err == nil {
		c.b = outer
	}
}

func (c *coder) writeNested(elements func()) {
	c.putNumber(4, 0)
	start := len(c.b)
	elements()
	binary.BigEndian.PutUint32(c.b[start-4:], uint32(len(c.b)-start))
}

// readValue reads a value. The letters are RabbitMQ's, which differ from the specification's.
func (c *coder) readValue() any {
	switch letter := byte(c.number(1)); letter {
	case 't':
		return c.number(1) != 0
	case 'b':
		return int8(c.number(1))
	case 'B':
		return uint8(c.number(1))
	case 's':
		return int16(c.number(2))
	case 'u':
		return uint16(c.number(2))
	case 'I':
		return int32(c.number(4))
	case 'i':
		return uint32(c.number(4))
	case 'l', 'L':
		return int64(c.number(8))
	case 'f':
		return math.Float32frombits(uint32(c.number(4)))
	case 'd':
		return math.Float64frombits(c.number(8))
	case 'D':
		return Decimal{uint8(c.number(1)), int32(c.number(4))}
	case 'T':
		return Timestamp(c.number(8))
	case 'S':
		return string(c.take(c.number(4)))
	case 'x':
		return append([]byte{}, c.take(c.number(4))...)
	case 'A':
		array := []any{}
		c.readNested(func() { array = append(array, c.readValue()) })
		return array
	case 'F':
		var t Table
		c.table(&t)
		return t
	case 'V':
	default:
		c.fail(fmt.Errorf("a field has the unknown type %q", letter))
	}
	return nil
}

func (c *coder) writeValue(value any) {
	put := func(letter byte, size, n uint64) {
		c.b = append(c.b, letter)
		c.putNumber(size, n)
	}
	switch v := value.(type) {
	case nil:
		c.b = append(c.b, 'V')
	case bool:
		c.b = append(c.b, 't')
		c.bits(&v)
	case int8:
		put('b', 1, uint64(v))
	case uint8:
		put('B', 1, uint64(v))
	case int16:
		put('s', 2, uint64(v))
	case uint16:
		put('u', 2, uint64(v))
	case int32:
		put('I', 4, uint64(v))
	case uint32:
		put('i', 4, uint64(v))
	case int64:
		put('l', 8, uint64(v))
	case float32:
		put('f', 4, uint64(math.Float32bits(v)))
	case float64:
		put('d', 8, math.Float64bits(v))
	case Decimal:
		put('D', 1, uint64(v.Scale))
		c.putNumber(4, uint64(v.Value))
	case Timestamp:
		put('T', 8, uint64(v))
	case string:
		c.b = append(c.b, 'S')
		c.longString(&v)
	case []byte:
		put('x', 4, uint64(len(v)))
		c.b = append(c.b, v...)
	case []any:
		c.b = append(c.b, 'A')
		c.writeNested(func() {
			for _, element := range v {
				c.writeValue(element)
			}
		})
	case Table:
		c.b = append(c.b, 'F')
		c.table(&v)
	default:
		invariant.Check(false, "a field table cannot hold a %T", v)
	}
}
