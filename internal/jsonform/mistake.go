package jsonform

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"slices"
)

// Mistake describes a value of well-formed JSON that could not be read, without the names of Go's types.
type Mistake struct {
	Path []string // the names and indexes that lead to the value
	Type string   // of the value, such as "number"
	Err  error    // the refusal of an Unmarshal method; nil if the type or the size of the value is wrong
}

// MistakeOf returns the Mistake in an error of json.Unmarshal, or nil.
func MistakeOf(err error) *Mistake {
	wrong, ok := errors.AsType[*json.SemanticError](err)
	if !ok {
		return nil
	}
	types := map[jsontext.Kind]string{
		'{': "object", '[': "array", '"': "string", '0': "number", 't': "bool", 'f': "bool",
	}
	m := &Mistake{Path: slices.Collect(wrong.JSONPointer.Tokens()), Type: types[wrong.JSONKind], Err: wrong.Err}
	if wrong.JSONKind == '0' && wrong.JSONValue != nil {
		m.Type, m.Err = "number "+string(wrong.JSONValue), nil
	}
	return m
}
