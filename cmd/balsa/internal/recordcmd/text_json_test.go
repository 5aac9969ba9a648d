package recordcmd

import (
	"fmt"
	"testing"
)

func TestJSONMistakesNameTheField(t *testing.T) {
	for line, want := range map[string]string{
		`{"value_base64":"!"}`:    "value_base64 is not base64",
		`{"value_base64":7}`:      "value_base64 cannot be JSON of type number",
		`{"headers":[1]}`:         "a header cannot be JSON of type number",
		`{"headers":[{"key":1}]}`: "key cannot be JSON of type number",
		`{"value":1,"vlaue":1}`:   `unknown field "vlaue"`,
		`{"partition":1.5}`:       "partition cannot be JSON of type number 1.5",
		`{"headers":1}`:           `headers must be an object, or a list of {"key": ..., "value": ...}`,
		`{"headers":{"a":`:        "the JSON ends too early",
		`{"timestamp":1.5}`:       "timestamp 1.5 is neither milliseconds since 1970 nor a time in quotes",
		`[]`:                      "want a JSON object, not JSON of type array",
	} {
		if _, _, got := parseJSON([]byte(line)); got == nil || got.Error() != want {
			t.Errorf("%s: %s, want %s", line, got, want)
		}
	}
}

func TestJSONAsPeopleWriteIt(t *testing.T) {
	record, _, err := parseJSON([]byte(`{"Key":"a` + "\xff" + `","value_base64":"YW\nJj","headers":{"h":[1],"h":"2"}}`))
	if err != nil {
		t.Fatal(err)
	}
	const want = "a\ufffd abc [{h [1]} {h 2}]"
	if got := fmt.Sprintf("%s %s %s", record.Key, record.Value, record.Headers); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
