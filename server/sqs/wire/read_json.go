package wire

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"reflect"
	"sync"
)

// maxDepth bounds lists and objects in one another, in members that no action has.
const maxDepth = 32

// jsonReader reads a JSON document into a request. Unlike json.Unmarshal, it bounds lists and maps,
// takes numbers as strings too, and refuses a value with SQS's words.
type jsonReader struct {
	jsontext.Decoder

	body     bytes.Buffer // the Decoder reads it without a copy
	unquoted []byte
}

var jsonReaders = sync.Pool{New: func() any { return new(jsonReader) }}

var errSyntax = errors.New("is not valid JSON in UTF-8")

// readJSON reads a document that is one object into v. Members that v lacks are ignored.
func readJSON(data []byte, s *structure, v reflect.Value) error {
	r := jsonReaders.Get().(*jsonReader)
	defer func() {
		r.reset(nil)
		jsonReaders.Put(r)
	}()
	if r.reset(data); r.PeekKind() != '{' {
		return errors.New("the body is not a JSON object")
	}
	if err := r.value(v, s); err != nil {
		return err
	}
	if rest := bytes.TrimLeft(data[r.InputOffset():], " \t\r\n"); len(rest) > 0 {
		return fmt.Errorf("the body goes on after the JSON object, at byte %d", len(data)-len(rest))
	}
	return nil
}

func (r *jsonReader) reset(data []byte) {
	r.body = *bytes.NewBuffer(data)
	r.Reset(&r.body, jsontext.AllowDuplicateNames(true))
}

// next reads a token. The text of a string or a number is valid until the next call. Token.String
// would allocate a text with escapes twice.
func (r *jsonReader) next() (kind jsontext.Kind, text []byte, err error) {
	if kind = r.PeekKind(); kind != '"' && kind != '0' {
		_, err = r.ReadToken()
		return kind, nil, err
	}
	if text, err = r.ReadValue(); err != nil || kind == '0' {
		return kind, text, err
	}
	if bytes.IndexByte(text, '\\') < 0 {
		return kind, text[1 : len(text)-1], nil
	}
	r.unquoted, err = jsontext.AppendUnquote(r.unquoted[:0], text)
	return kind, r.unquoted, err
}

// value reads a value into a field. null leaves it as it is.
func (r *jsonReader) value(v reflect.Value, element *structure) error {
	found, text, err := r.next()
	if err != nil {
		return errSyntax
	}
	wanted := "a String"
	switch kind := v.Kind(); {
	case found == 'n':
		return nil
	case kind == reflect.Struct, kind == reflect.Map:
		if wanted = "a Map"; found == '{' {
			return r.object(v, element)
		}
	case kind == reflect.Slice && v.Type().Elem().Kind() != reflect.Uint8:
		if wanted = "a List"; found == '[' {
			return r.list(v, element)
		}
	case found == '"', found == '0' && kind == reflect.Pointer:
		return setText(v, string(text))
	case kind == reflect.Pointer:
		wanted = "an Integer"
	}
	return wrongType(found, wanted)
}

// wrongType returns SQS's error for a value of another type than the wanted one.
func wrongType(found jsontext.Kind, wanted string) error {
	name := map[jsontext.Kind]string{
		'{': "structure or map", '[': "list", '"': "STRING", 't': "TRUE", 'f': "FALSE", '0': "NUMBER",
	}[found]
	if found == '{' || found == '[' {
		return fmt.Errorf("Start of %s found where not expected", name) //nolint:staticcheck // SQS's words
	}
	return fmt.Errorf("%s_VALUE can not be converted to %s", name, wanted)
}

// object reads the rest of an object into a struct or a map.
func (r *jsonReader) object(v reflect.Value, s *structure) error {
	if v.Kind() == reflect.Map {
		v.Set(reflect.MakeMap(v.Type()))
	}
	for {
		found, text, err := r.next()
		if err != nil {
			return errSyntax
		}
		if found == '}' {
			return nil
		}
		name := string(text)
		if err := r.member(v, s, name); err != nil {
			return fmt.Errorf("%.100s: %w", name, err)
		}
	}
}

func (r *jsonReader) member(v reflect.Value, s *structure, name string) error {
	if v.Kind() == reflect.Map {
		if v.Len() == maxElements {
			return errTooMany
		}
		value := reflect.New(v.Type().Elem()).Elem()
		err := r.value(value, s)
		v.SetMapIndex(reflect.ValueOf(name), value)
		return err
	}
	for i := range s.fields {
		if f := &s.fields[i]; f.json == name {
			return r.value(v.Field(f.index), f.element)
		}
	}
	for depth := r.StackDepth(); r.StackDepth() <= depth+maxDepth; {
		if _, err := r.ReadToken(); err != nil {
			return errSyntax
		}
		if r.StackDepth() == depth {
			return nil
		}
	}
	return errors.New("is nested too deep")
}

// list reads the rest of an array.
func (r *jsonReader) list(v reflect.Value, element *structure) error {
	v.Set(reflect.MakeSlice(v.Type(), 0, 0))
	for n := 0; r.PeekKind() != ']'; n++ {
		if n == maxElements {
			return errTooMany
		}
		v.Grow(1)
		v.SetLen(n + 1)
		if err := r.value(v.Index(n), element); err != nil {
			return fmt.Errorf("element %d: %w", n+1, err)
		}
	}
	_, err := r.ReadToken()
	return err
}
