package schemadef

import (
	"encoding/base64"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

const proto3 = `syntax = "proto3"; `

func parse(t testing.TB, format Format, text string, references ...Source) *Definition {
	t.Helper()
	d, err := Parse(t.Context(), format, append(references, Source{Text: text}))
	if err != nil {
		t.Fatalf("%.300s: %v", text, err)
	}
	return d
}

func record(fields string) string { return `{"type":"record","name":"a.R","fields":[` + fields + `]}` }

// The registry stores fingerprints, so these values must never change.
func TestFingerprints(t *testing.T) {
	seen := map[Fingerprint]string{}
	for _, c := range []struct {
		format Format
		want   string
		texts  []string
	}{
		{Avro, "4a0c4cd8", []string{`"int"`, "\ufeff" + `{"type": "int"}`}},
		{Avro, "457472e4", []string{`{"type":"int","logicalType":"date"}`}},
		{Avro, "f13825be", []string{
			record(`{"name":"x","type":{"type":"enum","name":"E","symbols":["A"]}},{"name":"y","type":"E"}`),
			`{"namespace":"a","name":"R","type":"record","fields":[
				{"type":{"type":"enum","name":"E","namespace":"a","symbols":["A"]},"name":"x"},
				{"name":"y","type":"a.E"}]}`,
		}},
		{Avro, "e3db7f00", []string{record(`{"name":"x","type":"int"}`)}},
		{Avro, "a35c5cbb", []string{record(`{"name":"x","type":"int","default":1}`)}},
		{Avro, "df6c2771", []string{record(`{"name":"x","type":"int","doc":"<é>"}`)}},
		{JSON, "ce746ec5", []string{`{"type":"string","maxLength":3}`, `{"maxLength": 3, "type": "string"}`}},
		{Protobuf, "3874a5f5", []string{
			proto3 + `message A { int32 a_b = 1; } message B {}`,
			proto3 + "// A\nmessage A {\r\n int32 a_b = 1 [json_name = 'aB']; }\nmessage B {}",
		}},
		{Protobuf, "2b96d068", []string{proto3 + `message B {} message A { int32 a_b = 1; }`}},
		{Protobuf, "4ab91e17", []string{
			proto3 + `option java_package = "x"; message A { int32 a_b = 1; } message B {}`,
		}},
		{Protobuf, "21707876", []string{proto3 + `option (unknown) = 1; message A { int32 a_b = 1; } message B {}`}},
		{Protobuf, "6ce546dc", []string{proto3 + `option (unknown) = 2; message A { int32 a_b = 1; } message B {}`}},
		{Protobuf, "86219434", []string{
			proto3 + `message A { map<string, int32> m = 1; }`,
			proto3 + `message A { repeated MEntry m = 1;
				message MEntry { option map_entry = true; string key = 1; int32 value = 2; } }`,
		}},
	} {
		for _, text := range c.texts {
			got := parse(t, c.format, text).Fingerprint
			if fmt.Sprintf("%x", got[:4]) != c.want {
				t.Errorf("got %x, want %s: %q", got[:4], c.want, text)
			}
			if first := seen[got]; first != "" && first != c.texts[0] {
				t.Errorf("%s has the fingerprint of %s", text, first)
			}
			seen[got] = c.texts[0]
		}
	}
}

func TestProtobufInBothForms(t *testing.T) {
	shared := Source{"shop/a.proto", proto3 + `package shop; message Address { string city = 1; }`}
	text := parse(t, Protobuf, proto3+`package shop; import "shop/a.proto"; import "confluent/meta.proto";
		option go_package = "x";
		message Z { message Y {} map<string, Address> m = 1; message B {} optional int32 n = 2
			[(confluent.field_meta).tags = "PII", deprecated = true]; oneof o { Y y = 3; } }
		message A {}`, shared)
	file := new(descriptorpb.FileDescriptorProto)
	if err := proto.Unmarshal(text.Serialized, file); err != nil {
		t.Fatal(err)
	}
	file.Name, file.MessageType[0].Field[0].JsonName = new("z.proto"), nil // as Python sends it
	raw, _ := proto.Marshal(file)
	serialized := parse(t, Protobuf, base64.StdEncoding.EncodeToString(raw), shared)
	if serialized.Fingerprint != text.Fingerprint || !slices.Equal(serialized.Serialized, raw) {
		t.Error("the descriptor is another schema than its text")
	}
	if serialized.Fingerprint != parse(t, Protobuf, serialized.Text, shared).Fingerprint {
		t.Error("a look-up of the printed text would fail")
	}
	rest := serialized.Text // records name messages by their positions
	for _, want := range []string{"message Z", "message Y", "map<string", "PII", "message B", "message A"} {
		var ok bool
		if _, rest, ok = strings.Cut(rest, want); !ok {
			t.Fatalf("%s is missing or out of order:\n%s", want, serialized.Text)
		}
	}
}

func TestGroupKeepsItsPosition(t *testing.T) {
	for _, group := range []string{`optional group G = 1 {}`, `oneof o { int32 a = 1; group G = 2 {} }`} {
		text := parse(t, Protobuf, `message M { message N {} `+group+` message O {} }`)
		printed := parse(t, Protobuf, base64.StdEncoding.EncodeToString(text.Serialized)).Text
		if parse(t, Protobuf, printed).Fingerprint != text.Fingerprint {
			t.Errorf("the printed text is another schema:\n%s", printed)
		}
	}
	text := parse(t, Protobuf, `message M { extensions 1; extend M { optional group G = 1 {} } message O {} }`)
	_, err := Parse(t.Context(), Protobuf, []Source{{Text: base64.StdEncoding.EncodeToString(text.Serialized)}})
	if !strings.Contains(fmt.Sprint(err), "M.G would change its position") {
		t.Errorf("a group that the printer moves: %v", err)
	}
}

func TestAnchoredPatternsTakeLittleMemory(t *testing.T) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	parse(t, JSON, `{"properties":{`+repeated(20, `"p#":{"pattern":"^#\\pL{950}$"}`)+`}}`)
	runtime.ReadMemStats(&after)
	if took := (after.TotalAlloc - before.TotalAlloc) >> 20; took > 30 {
		t.Errorf("they took %d MiB", took)
	}
}

func TestCommentsAreDropped(t *testing.T) {
	got := parse(t, Protobuf,
		"// secret\n"+proto3+"/* a\nsecret */\n\n\noption go_package = '//x'; // it's\nmessage A {}")
	if want := `syntax = "proto3";` + "\n\noption go_package = '//x';\nmessage A {}"; got.Text != want {
		t.Errorf("got %q, want %q", got.Text, want)
	}
}

func TestInvalidSchemas(t *testing.T) {
	const enum = `{"type":"enum","name":"E","symbols":["A"]}`
	deep := func(open, end string) string {
		return strings.Repeat(open, MaxDepth+1) + "true" + strings.Repeat(end, MaxDepth+1)
	}
	for _, c := range []struct {
		format     Format
		text, want string
	}{
		{Avro, " ", "empty"},
		{Avro, `{"type":`, "not JSON"},
		{Avro, record(`{"name":"x","type":"Missing"}`), "Missing"},
		{Avro, record(`{"name":"x","type":"int"},{"name":"x","type":"int"}`), `"x"`},
		{Avro, record(`{"name":"x","type":` + enum + `},{"name":"y","type":` + enum + `}`), "a.E is defined twice"},
		{Avro, deep(`{"type":"array","items":`, `}`), "deeper than 100"},
		{JSON, `{"type":"text"}`, "type"},
		{JSON, `{"$ref":"file:///etc/hostname"}`, "not among the schema's references"},
		{JSON, `{"$schema":"http://json-schema.org/draft-99/schema"}`, "not among the schema's references"},
		{JSON, `{"pattern":"` + strings.Repeat("a{1000}", 500) + `"}`, "too large in all"},
		{JSON, `{"pattern":"` + strings.Repeat(`\\pL`, 5000) + `"}`, "too large in all"},
		{JSON, `{"allOf":[` + strings.Repeat("true,", maxSubschemas) + `true]}`, "more than 10000"},
		{JSON, deep(`{"not":`, `}`), "deeper than 100"},
		{Protobuf, proto3 + `import "/etc/hostname"; message A {}`, "not among the schema's references"},
		{Protobuf, proto3 + `message A { int32 a = 1; int32 b = 1; }`, "conflicting fields"},
		{Protobuf, proto3, "defines no type"},
		{Protobuf, proto3 + deep(`message A {`, `}`), "deeper than 100"},
	} {
		if _, err := Parse(t.Context(), c.format, []Source{{Text: c.text}}); !strings.Contains(fmt.Sprint(err),
			c.want) {
			t.Errorf("%.80s: got %v, want %q", c.text, err, c.want)
		}
	}
}

// FuzzParse fails for a panic that Contain has turned into an error.
func FuzzParse(f *testing.F) {
	f.Add(record(`{"name":"x","type":["null","R",{"type":"map","values":"int"}],"default":null}`))
	f.Add(`{"properties":{"a":{"$ref":"#"}},"oneOf":[{"enum":[1]},{"items":[{"minimum":1}]}]}`)
	f.Add(proto3 + `message A { map<string, A> m = 1; oneof o { int32 a = 2; string b = 3; } }`)
	f.Fuzz(func(t *testing.T, text string) {
		for _, format := range []Format{Avro, Protobuf, JSON} {
			d, err := Parse(t.Context(), format, []Source{{Text: text}})
			if strings.HasPrefix(fmt.Sprint(err), "runtime error") {
				t.Fatal(err)
			}
			if err != nil {
				continue
			}
			for _, fault := range d.Faults(parse(t, format, text), Strict) {
				if strings.Contains(fault.Reason, "runtime error") {
					t.Fatal(fault)
				}
			}
		}
	})
}
