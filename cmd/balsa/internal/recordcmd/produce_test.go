package recordcmd

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestJSONRecords(t *testing.T) {
	produce := ProduceCmd{Input: inputJSON, MaxRecord: 20}
	for line, want := range map[string]kgo.Record{
		`{"value":"x"}`:                                   {Value: []byte("x")},
		`{"key":7,"value":{"a": [1]}}`:                    {Key: []byte("7"), Value: []byte(`{"a": [1]}`)},
		`{"value":null,"key":"k","timestamp":5}`:          {Key: []byte("k"), Timestamp: time.UnixMilli(5)},
		`{"receipt":"r","deliveries":1,"value":""}`:       {Value: []byte{}},
		`{"value":"","timestamp":"2026-01-31T08:00:00Z"}`: {Value: []byte{}, Timestamp: time.Unix(1769846400, 0)},
		`{"value":"old","timestamp":0}`:                   {Value: []byte("old"), Timestamp: time.UnixMilli(0)},
	} {
		got, err := produce.Record(1, []byte(line))
		if err != nil || string(got.Key) != string(want.Key) || string(got.Value) != string(want.Value) || (got.Value == nil) != (want.Value == nil) || !got.Timestamp.Equal(want.Timestamp) {
			t.Errorf("%s: %+v, %v", line, got, err)
		}
	}
	for line, want := range map[string]string{
		`{"user":"ada"}`:                   "user",
		`{"key":"k"}`:                      "no value",
		`hello`:                            "line 1: not JSON",
		`["a"]`:                            "line 1 begins a JSON array",
		`{"value":"x"`:                     "line 1: the JSON ends too early",
		`{"value":"x","headers":1}`:        "line 1: headers must be an object",
		`{"value":"x","timestamp":"soon"}`: `line 1: timestamp "soon" is not a time`,
		`{"value":"x"} {"value":""}`:       "more follows",
		`{"value":"` + strings.Repeat("x", 21) + `"}`: "longer than 20",
	} {
		if _, err := produce.Record(1, []byte(line)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v does not mention %q", line, err, want)
		}
	}
}
