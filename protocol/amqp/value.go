package amqp

import (
	"encoding/json/v2"
	"fmt"
	"math"
	"reflect"
	"strconv"

	"balsa/internal/jsonform"
)

// Int returns the number in a value that is an integer. Clients choose the width as they like.
func Int(value any) (n int64, ok bool) {
	switch v := value.(type) {
	case int8, int16, int32, int64:
		return reflect.ValueOf(v).Int(), true
	case uint8, uint16, uint32:
		return int64(reflect.ValueOf(v).Uint()), true
	}
	return 0, false
}

// Equal compares two values. The widths of numbers do not count, and bytes equal their string.
func Equal(a, b any) bool {
	if raw, ok := a.([]byte); ok { // it may be large, so it is not copied
		text, ok := widen(b).(string)
		return ok && string(raw) == text
	}
	return reflect.DeepEqual(widen(a), widen(b))
}

func widen(value any) any {
	if n, ok := Int(value); ok {
		return n
	}
	switch v := value.(type) {
	case float32:
		return float64(v)
	case []byte:
		return string(v)
	}
	return value
}

// Text returns a value for readers without AMQP. Strings and bytes stay as they are, void is nil,
// and everything else is JSON.
func Text(value any) []byte {
	switch v := value.(type) {
	case nil:
		return nil
	case string:
		return []byte(v)
	case []byte:
		return v
	}
	return appendJSON(nil, value)
}

// MarshalJSON returns the table as an object. The types of its numbers are lost.
func (t Table) MarshalJSON() ([]byte, error) { return appendJSON(nil, t), nil }

func appendJSON(b []byte, value any) []byte {
	switch v := value.(type) {
	case Table:
		b = append(b, '{')
		for i, f := range v {
			b = appendJSON(append(appendJSON(appendComma(b, i), f.Name), ':'), f.Value)
		}
		return append(b, '}')
	case []any:
		b = append(b, '[')
		for i, element := range v {
			b = appendJSON(appendComma(b, i), element)
		}
		return append(b, ']')
	case Decimal:
		value = float64(v.Value) / math.Pow10(int(v.Scale))
	}
	text, err := json.Marshal(value, jsonform.Stable)
	if err != nil { // JSON has no NaN and no infinity
		return strconv.AppendQuote(b, fmt.Sprint(value))
	}
	return append(b, text...)
}

func appendComma(b []byte, index int) []byte {
	if index == 0 {
		return b
	}
	return append(b, ',')
}

// TypeName returns the name that RabbitMQ's errors have for the type of a value.
func TypeName(value any) string {
	var c coder
	c.writeValue(value)
	return map[byte]string{
		't': "bool", 'b': "byte", 'B': "unsignedbyte", 's': "short", 'u': "unsignedshort", 'I': "signedint",
		'i': "unsignedint", 'l': "long", 'f': "float", 'd': "double", 'D': "decimal", 'T': "timestamp",
		'S': "longstr", 'x': "binary", 'A': "array", 'F': "table", 'V': "void",
	}[c.b[0]]
}
