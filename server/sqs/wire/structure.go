package wire

import (
	"cmp"
	"encoding/base64"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"iter"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// structure describes a struct for both protocols. It is made from the tags of the struct's fields.
type structure struct {
	kind   reflect.Type
	fields []field
}

type field struct {
	index       int
	json, query string
	key         string // of a map: the name of its keys in Query
	required    bool
	element     *structure // of a list or map of structs
}

// describe returns the description of a struct type.
func describe(t reflect.Type) *structure {
	s := &structure{kind: t, fields: make([]field, t.NumField())}
	for i := range s.fields {
		f := t.Field(i)
		s.fields[i] = field{
			index: i, json: cmp.Or(f.Tag.Get("json"), f.Name), query: cmp.Or(f.Tag.Get("query"), f.Name),
			key: cmp.Or(f.Tag.Get("key"), "Name"), required: f.Tag.Get("required") == "true",
		}
		if kind := f.Type.Kind(); (kind == reflect.Slice || kind == reflect.Map) && f.Type.Elem().Kind() == reflect.Struct {
			s.fields[i].element = describe(f.Type.Elem())
		}
	}
	return s
}

// maxElements bounds each list and map of a request. With it, the memory that a request takes is in
// proportion to its bytes. SQS's own limits are lower, and have their own errors.
const maxElements = 256

var errTooMany = fmt.Errorf("has more than %d elements", maxElements)

// setText sets a field that is no list, map or struct.
func setText(v reflect.Value, text string) error {
	switch v.Kind() {
	case reflect.String:
		v.SetString(text)
	case reflect.Pointer:
		n, ok := integer(text)
		if !ok {
			return errors.New("STRING_VALUE can not be converted to an Integer")
		}
		v.Set(reflect.ValueOf(&n))
	default:
		value, err := base64.StdEncoding.DecodeString(text)
		if err != nil {
			return errors.New("is not in base64")
		}
		v.SetBytes(value)
	}
	return nil
}

// integer reads a number as SQS does: without its fraction, and within 32 bits.
func integer(text string) (n int, ok bool) {
	number, err := strconv.ParseFloat(text, 64) // infinite if it is out of range
	// Go's numbers can be written in more ways than JSON's.
	if errors.Is(err, strconv.ErrSyntax) || !jsontext.Value(text).IsValid() {
		return 0, false
	}
	return int(min(max(number, math.MinInt32), math.MaxInt32)), true
}

// missing returns the name of a required parameter that a request lacks, or "". Names are those of
// Query in both protocols, as in SQS.
func (s *structure) missing(v reflect.Value) string {
	for _, f := range s.fields {
		if f.required && v.Field(f.index).IsZero() {
			return f.query
		}
	}
	return ""
}

// shown yields the fields of a result that are sent. Empty ones are not, except numbers.
func (s *structure) shown(v reflect.Value) iter.Seq2[*field, reflect.Value] {
	return func(yield func(*field, reflect.Value) bool) {
		attribute, isAttribute := reflect.TypeAssert[MessageAttributeValue](v)
		for i := range s.fields {
			f := &s.fields[i]
			value := v.Field(f.index)
			show := f.required || !value.IsZero() || value.CanInt() || value.Kind() == reflect.Bool
			// SDKs compute the digest of attributes from the value that is there, even if it is empty.
			if isAttribute && f.json != "DataType" {
				show = attribute.IsBinary() == (f.json == "BinaryValue")
			}
			if show && !yield(f, value) {
				return
			}
		}
	}
}

// entries yields the entries of a map in the order of their names.
func entries(v reflect.Value) iter.Seq2[string, reflect.Value] {
	return func(yield func(string, reflect.Value) bool) {
		names := v.MapKeys()
		slices.SortFunc(names, func(a, b reflect.Value) int { return strings.Compare(a.String(), b.String()) })
		for _, name := range names {
			if !yield(name.String(), v.MapIndex(name)) {
				return
			}
		}
	}
}
