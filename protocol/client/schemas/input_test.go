package schemas

import (
	"encoding/json/v2"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"
)

// readBack returns the JSON that is read from a written text, or "refused".
func readBack(t *testing.T, s *Session, text string) string {
	record, err := write(t, s, "", text)
	if err != nil {
		return "refused"
	}
	return string(s.Decode(t.Context(), record).Value)
}

func TestSpellingsOfTimes(t *testing.T) {
	avro := withSchema(t, sr.TypeAvro, `["null",{"type":"long","logicalType":"timestamp-millis"}]`)
	jsonSchema := withSchema(t, sr.TypeJSON, `{"format":"date-time"}`)
	protobuf := withSchema(t, sr.TypeProtobuf, proto3+`import "google/protobuf/timestamp.proto";
		import "google/protobuf/any.proto"; message M { string text = 1; repeated google.protobuf.Timestamp at = 2;
		map<string, google.protobuf.Timestamp> by_name = 3; google.protobuf.Any any = 4; }`)
	const message = `{"text":"2026-01-31 08:00Z","at":[%[1]s],"by_name":{"a":%[1]s},` +
		`"any":{"@type":"/google.protobuf.Timestamp","value":%[1]s}}`
	const want = `"2026-01-31T06:30:00Z"`
	for _, text := range []string{
		`"2026-01-31 06:30:00Z"`, `"2026-01-31T08:30:00+0200"`, `"2026-01-31 08:30:00.000+02"`, `"2026-01-31t06:30z"`,
		`"2026-01-31 01:00:00,0 -0530"`, `"2026-01-31 06:30:00 UTC"`, `"2026-01-31 08:30:00 +0200 EET"`,
	} {
		got := []string{
			readBack(t, avro, text), readBack(t, jsonSchema, text), readBack(t, protobuf, fmt.Sprintf(message, text)),
		}
		if got[0] != want || got[1] != text || got[2] != fmt.Sprintf(message, want) {
			t.Errorf("%s is read as %s", text, got)
		}
	}
	const zoneless, noDate = `"2026-01-31 06:30:00"`, `"2026-02-31 06:30:00Z"`
	for _, c := range []struct {
		s        *Session
		in, want string
	}{
		{avro, zoneless, "refused"},
		{avro, noDate, "refused"},
		{avro, `"20260131"`, "refused"},
		{protobuf, fmt.Sprintf(message, zoneless), "refused"},
		{jsonSchema, zoneless, zoneless},
		{jsonSchema, noDate, "refused"},
		{withSchema(t, sr.TypeJSON, `{"format":"time"}`), `"08:30:00+02"`, `"08:30:00+02"`},
		{
			withSchema(t, sr.TypeAvro, `{"type":"long","logicalType":"local-timestamp-millis"}`),
			zoneless, `"2026-01-31T06:30:00"`,
		},
	} {
		if got := readBack(t, c.s, c.in); got != c.want {
			t.Errorf("%s is read as %s, want %s", c.in, got, c.want)
		}
	}
}

func TestSpellingsOfAvroNumbers(t *testing.T) {
	for _, c := range []struct{ schema, in, want string }{
		{`"long"`, `17.0`, `17`},
		{`["null","int"]`, `"-17"`, `-17`},
		{`"long"`, `"9007199254740993"`, `9007199254740993`},
		{`["long","string"]`, `"17"`, `{"string":"17"}`},
		{`["long","double"]`, `17.0`, `{"double":17}`},
		{`"double"`, `"1.5"`, `1.5`},
		{`["double","string"]`, `"1.5"`, `{"string":"1.5"}`},
		{`"double"`, `"1,5"`, "refused"},
		{`"long"`, `17.5`, "refused"},
		{`"long"`, `"017"`, "refused"},
		{`"long"`, `1.23457E+11`, "refused"},
		{`"long"`, `9007199254740992.0`, "refused"},
		{`"int"`, `"2147483648"`, "refused"},
	} {
		if got := readBack(t, withSchema(t, sr.TypeAvro, c.schema), c.in); got != c.want {
			t.Errorf("%s as %s is read as %s, want %s", c.in, c.schema, got, c.want)
		}
	}
}

func TestJSONPatterns(t *testing.T) {
	session := func(pattern string) *Session {
		schema, _ := json.Marshal(map[string]string{"pattern": pattern})
		return withSchema(t, sr.TypeJSON, string(schema))
	}
	for _, c := range []struct{ pattern, good, bad string }{
		{`^a\u0020b$`, `"a b"`, `"ab"`},
		{`^[\u0020-\u007e\p{L}]+$`, `"größe 1"`, `"\t"`},
		{`^\u{1F600}$`, `"😀"`, `"a"`},
		{`^\uD83D\uDE00$`, `"😀"`, `"a"`},
		{`^(?!\s*$).+`, `"a"`, `" "`},
		{`^(.)\1$`, `"aa"`, `"ab"`},
		{`^.{1,4000}$`, `"a"`, `""`},
		{`^[\w-.\u0020\_]+$`, `"a-b. _"`, `"!"`},
	} {
		if s := session(c.pattern); readBack(t, s, c.good) != c.good || readBack(t, s, c.bad) != "refused" {
			_, err := write(t, s, "", c.good)
			t.Errorf("%s does not tell %s from %s: %v", c.pattern, c.good, c.bad, err)
		}
	}
	_, err := write(t, session(`^(?=a)(a|aa|\1)+\1$`), "", `"`+strings.Repeat("a", 200)+`!"`)
	wantError(t, err, "too many steps")
	_, err = write(t, session(`\u0020`+strings.Repeat("a", 4<<10)), "", `""`)
	wantError(t, err, "cannot be used")
}
