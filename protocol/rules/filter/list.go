package filter

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"slices"
	"time"

	"balsa/internal/jsonform"
	"balsa/log/batch"
	"balsa/protocol/rules/queueing"
)

// listCost is the time to decode one byte of a list.
const listCost = 150 * time.Nanosecond

func mayBeList(value []byte) bool { return len(value) > 1 && value[0] == '[' }

// wantsHeader says whether the value of a header matches. If it is a JSON list, one matching
// element is enough. Unless it has the type String.Array, the list also counts as a text.
func (f *field) wantsHeader(done <-chan struct{}, r *batch.Record, value []byte) bool {
	if !mayBeList(value) {
		return value == nil && f.null || f.wants(done, value)
	}
	var list []jsontext.Value
	if json.Unmarshal(value, &list, jsonform.Lenient) != nil {
		return f.wants(done, value)
	}
	if _, exact := f.exact[string(value)]; exact || !f.isTyped(r) && f.wants(done, value) {
		return true
	}
	return slices.ContainsFunc(list, func(element jsontext.Value) bool {
		var text string
		switch element[0] {
		case 'n':
			return f.null
		case '"':
			return json.Unmarshal(element, &text, jsonform.Lenient) == nil && f.wants(done, []byte(text))
		}
		return f.wants(done, element)
	})
}

// isTyped looks only at the last headers, where the broker puts queueing.SQSTypesHeader. So its
// time does not grow with the number of headers.
func (f *field) isTyped(r *batch.Record) bool {
	const lastHeaders, longest = 4, 32 << 10
	return slices.ContainsFunc(r.Headers[max(len(r.Headers)-lastHeaders, 0):], func(h batch.RecordHeader) bool {
		return string(h.Key) == queueing.SQSTypesHeader && len(h.Value) <= longest && bytes.Contains(h.Value, f.typed)
	})
}

// ofList returns the time that the elements of a value take, if it is a list.
func (c *cost) ofList(value []byte) time.Duration {
	if !mayBeList(value) {
		return 0
	}
	elements := bytes.Count(value, []byte{','}) + 1
	each := conditionCost + c.fixed + hardNumberCost*time.Duration(c.numbers)
	return each*time.Duration(elements) + (c.perByte+listCost)*time.Duration(len(value))
}
