// Package jsonform has the options of encoding/json/v2 for documents whose form is a promise.
package jsonform

import (
	"bytes"
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
)

var (
	// Stable writes documents that are stored or hashed. Equal values give equal bytes, and no string
	// is an error. A change of these options would change the fingerprints of stored schemas.
	Stable = json.JoinOptions(
		json.Deterministic(true), json.FormatNilSliceAsNull(true), json.FormatNilMapAsNull(true),
		jsontext.EscapeForHTML(true), jsontext.EscapeForJS(true), jsontext.PreserveRawStrings(true),
		jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true),
		jsonv1.FormatDurationAsNano(true), jsonv1.FormatByteArrayAsArray(true),
	)
	// Lenient reads documents of people and of other programs. Names match in any case, the last of
	// equal names counts, and invalid UTF-8 is replaced.
	Lenient = json.JoinOptions(Partial, jsonv1.ReportErrorsWithLegacySemantics(false))
	// Partial is Lenient, but goes on after a value of a wrong type, and returns its error at the end.
	Partial = jsonv1.DefaultOptionsV1()
)

// Number is the text of a number. It is read from a number or from a string that has one.
type Number = jsonv1.Number

// ParseExact reads the first value of a text leniently. Numbers are of type Number, because a float
// would round long ids.
func ParseExact(text []byte) (value any, err error) {
	decoder := jsonv1.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	err = decoder.Decode(&value)
	return value, err
}
