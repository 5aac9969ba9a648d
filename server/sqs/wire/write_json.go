package wire

import (
	"encoding/base64"
	"encoding/json/jsontext"
	"reflect"
	"slices"
	"strconv"
)

// appendJSON appends a result as a JSON object.
func (s *structure) appendJSON(to []byte, v reflect.Value) []byte {
	start := len(to)
	for f, value := range s.shown(v) {
		to = append(to, ',')
		to = appendJSONText(to, f.json)
		to = append(to, ':')
		to = appendJSONValue(to, value, f.element)
	}
	if len(to) == start {
		return append(to, "{}"...)
	}
	to[start] = '{'
	return append(to, '}')
}

func appendJSONValue(to []byte, v reflect.Value, element *structure) []byte {
	switch v.Kind() {
	case reflect.String:
		return appendJSONText(to, v.String())
	case reflect.Bool:
		return strconv.AppendBool(to, v.Bool())
	case reflect.Int, reflect.Int64:
		return strconv.AppendInt(to, v.Int(), 10)
	case reflect.Pointer:
		return appendJSONValue(to, v.Elem(), element)
	case reflect.Struct:
		return element.appendJSON(to, v)
	case reflect.Map:
		start := len(to)
		to = append(to, '{')
		for name, value := range entries(v) {
			if len(to) > start+1 {
				to = append(to, ',')
			}
			to = appendJSONText(to, name)
			to = append(to, ':')
			to = appendJSONValue(to, value, element)
		}
		return append(to, '}')
	}
	if v.Type().Elem().Kind() == reflect.Uint8 {
		to = append(to, '"')
		to = base64.StdEncoding.AppendEncode(to, v.Bytes())
		return append(to, '"')
	}
	to = append(to, '[')
	for i := range v.Len() {
		if i > 0 {
			to = append(to, ',')
		}
		to = appendJSONValue(to, v.Index(i), element)
	}
	return append(to, ']')
}

// appendJSONText appends a string with its quotes.
func appendJSONText(to []byte, text string) []byte {
	if cap(to)-len(to) < len(text)+2 {
		to = slices.Grow(to, len(to)+len(text)+2) // at least twice as large
	}
	to, _ = jsontext.AppendQuote(to, text) // it replaces bytes that are not UTF-8
	return to
}
