package schemas

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"encoding/json/jsontext"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/genproto/googleapis/type/interval"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"

	"balsa/internal/jsonform"
	"balsa/protocol/client/schemas/schemastest"
	"balsa/protocol/rules/schemadef"
)

const (
	avroOrder = `{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"id","type":"int"},
		{"name":"to","type":["null","Address"]},{"name":"n","type":"int","default":3}]}`
	avroList   = `{"type":"record","name":"L","fields":[{"name":"next","type":["null","L"]}]}`
	avroMoney  = `{"type":"bytes","logicalType":"decimal","precision":6,"scale":2}`
	proto3     = `syntax = "proto3"; `
	protoOrder = proto3 + `package shop; import "shop/a.proto"; import "google/protobuf/any.proto";
		message Order { int64 order_id = 1; Address to = 2; google.protobuf.Any any = 3; }
		message Cart { message Item { repeated int32 sizes = 1; map<string, bool> flags = 2; } }`
	jsonOrder = `{"$id":"https://shop.example/order.json","properties":{"to":{"$ref":"a.json"}}}`
)

func open(t testing.TB, fake *schemastest.Registry) *Registry {
	t.Helper()
	r, err := New(Config{URL: "http://registry.invalid", User: "ada", Password: "s3cret", Transport: fake})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// withSchema returns a session in which topic t has schema 2, which may refer to an address.
func withSchema(t testing.TB, format sr.SchemaType, text string) *Session {
	address := map[sr.SchemaType]schemadef.Source{
		sr.TypeAvro: {
			Name: "a", Text: `{"type":"record","name":"shop.Address","fields":[{"name":"city","type":"string"}]}`,
		},
		sr.TypeProtobuf: {Name: "shop/a.proto", Text: proto3 + `package shop; message Address { string city = 1; }`},
		sr.TypeJSON:     {Name: "a.json", Text: `{"required":["city"]}`},
	}[format]
	fake := new(schemastest.Registry)
	fake.Add(address.Name, format, address.Text)
	fake.Add("t-value", format, text, address.Name)
	return open(t, fake).NewSession()
}

func framed(id int, payload string) *kgo.Record {
	return &kgo.Record{Topic: "t", Value: append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), payload...)}
}

func write(t testing.TB, s *Session, message, text string) (*kgo.Record, error) {
	record := &kgo.Record{Topic: "t", Value: []byte(text)}
	encoder, err := s.Latest(t.Context(), "t", Value, message)
	return record, cmp.Or(err, encoder.Encode(record))
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("error %v, want %q", err, text)
	}
}

// example is JSON with its payload in hex. out is the decoded JSON, if that differs.
type example struct{ schema, message, in, payload, out string }

func examples() map[sr.SchemaType][]example {
	logical := func(base, name string) string { return fmt.Sprintf(`{"type":%q,"logicalType":%q}`, base, name) }
	descriptor, _ := proto.Marshal(protodesc.ToFileDescriptorProto(interval.File_google_type_interval_proto))
	encoded := base64.StdEncoding.EncodeToString(descriptor)
	return map[sr.SchemaType][]example{
		sr.TypeAvro: {
			{avroOrder, "", `{"id":1,"to":{"city":"<"},"n":0}`, "0202023c00", ""},
			{avroOrder, "", `{"id":1}`, "020006", `{"id":1,"to":null,"n":3}`},
			{
				`{"type":"record","name":"R","fields":[{"name":"a","type":"int","default":null},
				{"name":"b","default":"\u00ff","type":` + avroMoney + `}]}`,
				"", `{"a":1}`, "0202ff", `{"a":1,"b":-0.01}`,
			},
			{avroList, "", `{"next":{"next":null}}`, "0200", ""},
			{`"shop.Address"`, "", `{"city":""}`, "00", ""},
			{`["int","shop.Address"]`, "", `{"city":""}`, "0200", `{"shop.Address":{"city":""}}`},
			{`["float","long"]`, "", `16777217`, "0282808010", `{"long":16777217}`},
			{
				`{"type":"map","values":{"type":"map","values":"int"}}`, "", `{"a":{"x":1,"y":2,"z":3},"b":{},"c":{}}`,
				"06026106027802027904027a060002620002630000", "",
			},
			{`["int","long"]`, "", `{"long":1}`, "0202", ""},
			{`["null","string"]`, "", `{"string":"a"}`, "020261", `"a"`},
			{`["null",{"type":"map","values":"int"}]`, "", `{"map":1}`, "0202066d61700200", ""},
			{`["null",` + avroMoney + `]`, "", `-1.50`, "0204ff6a", ""},
			{`["null",` + logical("int", "date") + `]`, "", `"1969-12-31"`, "0201", ""},
			{`"long"`, "", `9007199254740993`, "8280808080808020", ""},
			{`"bytes"`, "", `"/w=="`, "ff", ""},
			{`{"type":"array","items":"bytes"}`, "", `["/w==",""]`, "0402ff0000", ""},
			{`{"type":"array","items":"float"}`, "", `[0.1,"Infinity"]`, "04cdcccc3d0000807f00", ""},
			{`{"type":"enum","name":"E","symbols":["A","B"]}`, "", `"B"`, "02", ""},
			{logical("int", "time-millis"), "", `"00:00:00.002"`, "04", ""},
			{logical("long", "timestamp-micros"), "", `-1`, "01", `"1969-12-31T23:59:59.999999Z"`},
			{logical("long", "timestamp-millis"), "", `9223372036854775807`, "feffffffffffffffff01", ""},
			{logical("long", "local-timestamp-millis"), "", `"1970-01-01T00:00:00.001"`, "02", ""},
			{
				`{"type":"fixed","name":"U","size":16,"logicalType":"uuid"}`, "",
				`"11111111-1111-1111-1111-111111111111"`, strings.Repeat("11", 16), "",
			},
			{
				`{"type":"fixed","name":"D","size":12,"logicalType":"duration"}`, "",
				`"AAAAAAAAAAAAAAAA"`, strings.Repeat("00", 12), "",
			},
		},
		sr.TypeProtobuf: {
			{protoOrder, "", `{"orderId":1,"to":{}}`, "0008011200", `{"order_id":"1","to":{"city":""}}`},
			{protoOrder, "Cart.Item", `{"sizes":[1,2],"flags":{"a":true}}`, "0402000a02010212050a01611001", ""},
			{
				protoOrder, "shop.Order", `{"order_id":"0","any":{"@type":"/shop.Cart"}}`,
				"001a0c0a0a2f73686f702e43617274", "",
			},
			{encoded, "", `{"end_time":"1970-01-01T00:00:01Z"}`, "0012020801", ""},
			{
				proto3 + `import "confluent/meta.proto"; import "confluent/types/decimal.proto";
				import "google/type/interval.proto"; import "google/protobuf/timestamp.proto";
				message M { google.type.Interval i = 1 [(confluent.field_meta) = {tags: "PII"}];
				confluent.type.Decimal d = 2; google.protobuf.Timestamp t = 3; }`, "", `{"i":{}}`, "000a00", "",
			},
		},
		sr.TypeJSON: {{jsonOrder, "", `{ "a": 1.0 }`, "7b2261223a312e307d", `{"a":1.0}`}},
	}
}

func TestRoundTrip(t *testing.T) {
	for format, list := range examples() {
		checkExamples(t, format, list)
	}
}

func TestIDInHeader(t *testing.T) {
	for _, frame := range []string{"\x00\x00\x00\x00\x02", "\x01" + strings.Repeat("\x00", 15) + "\x02"} {
		s, header := withSchema(t, sr.TypeProtobuf, protoOrder), []byte(frame+"\x02\x02")
		headers := []kgo.RecordHeader{{Key: "__key_schema_id", Value: header}}
		d := s.Decode(t.Context(), &kgo.Record{Key: []byte{}, Headers: headers})
		if string(d.Key) != "{}" || d.KeySchema.Message != "shop.Cart" || d.Value != nil {
			t.Fatalf("%+v", d)
		}
		encoder, err := s.Exact(t.Context(), "t", Key, *d.KeySchema)
		err = cmp.Or(err, encoder.Encode(d.Record))
		if err != nil || d.Key == nil || len(d.Key) > 0 ||
			len(d.Headers) != 1 || !bytes.Equal(d.Headers[0].Value, header) {
			t.Errorf("written again: %+v, %v", d.Record, err)
		}
	}
}

// repeated joins n texts, in which %[1]d counts from 1, and %[2]d from 0.
func repeated(n int, format string) string {
	var text strings.Builder
	for i := range n {
		fmt.Fprintf(&text, format, i+1, i)
	}
	return text.String()
}

// doubling is an Avro union whose branch n has 2^n records without a byte.
func doubling(field string) string {
	return `[{"type":"record","name":"R0","fields":[]}` + repeated(24, `,{"type":"record","name":"R%[1]d","fields":[
		{"name":"a","type":"R%[2]d"`+field+`},{"name":"b","type":"R%[2]d"`+field+`}]}`) + `]`
}

// refusal is an input with a part of its error.
type refusal struct{ schema, input, want string }

func checkRefusals(t *testing.T, all map[sr.SchemaType][]refusal, try func(*Session, string) error) {
	for format, list := range all {
		for _, r := range list {
			t.Run(format.String()+" "+r.want, func(t *testing.T) {
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				wantError(t, try(withSchema(t, format, r.schema), r.input), r.want)
				if runtime.ReadMemStats(&after); after.TotalAlloc-before.TotalAlloc > 100<<20 {
					t.Errorf("allocated %d bytes", after.TotalAlloc-before.TotalAlloc)
				}
			})
		}
	}
}

func TestUndecodable(t *testing.T) {
	file := filepath.Join(t.TempDir(), "local.proto")
	if err := os.WriteFile(file, []byte(proto3), 0o600); err != nil {
		t.Fatal(err)
	}
	wide := proto3 + `message M { repeated M m = 1;` + repeated(900, `int32 f%[1]d = 1%[2]d;`) + `}`
	checkRefusals(t, map[sr.SchemaType][]refusal{
		sr.TypeAvro: {
			{avroOrder, "\x02", "unexpected EOF"},
			{avroOrder, "\x02\x08", "no index 4"},
			{`"int"`, "\x02\x02", "1 byte left"},
			{`"string"`, "\xfe\xff\xff\xff\x7f", "unexpected EOF"},
			{`{"type":"array","items":"null"}`, "\xfe\xff\xff\xff\x7f", "too large"},
			{doubling(""), "\x30", "too large"},
			{doubling(`,"default":{}`), "\x30", "too large"},
			{avroList, strings.Repeat("\x02", schemadef.MaxDepth) + "\x00", "nested deeper"},
			{`"int"` + strings.Repeat(" ", schemadef.MaxSchemaBytes), "", "larger than 1 MiB"},
			{strings.Repeat(" ", maxResponseBytes), "", "larger than 1 MiB"},
		},
		sr.TypeProtobuf: {
			{protoOrder, "\x02\x08", "name no message"},
			{protoOrder, "\x00\x48\x01", "has no field 9"},
			{protoOrder, "\x00\x10\x01", "wrong wire type"},
			{wide, "\x00" + strings.Repeat("\x0a\x00", 100_000), "too large"},
			{proto3 + `import "` + file + `"; message M {}`, "\x00", "not among the schema's references"},
			{strings.Repeat("message M { /* } */", schemadef.MaxDepth+1), "\x00", "nested deeper"},
			{proto3 + "message " + strings.Repeat("M", schemadef.MaxName+1) + "{}", "\x00", "name is longer"},
		},
		sr.TypeJSON: {
			{`{}`, "{", "not JSON"},
			{`{}`, strings.Repeat("[", schemadef.MaxDepth+1) + strings.Repeat("]",
				schemadef.MaxDepth+1), "nested deeper"},
		},
	}, func(s *Session, payload string) error {
		record := framed(2, payload)
		if d := s.Decode(t.Context(), record); d.Record == record {
			return d.ValueErr
		}
		return nil
	})
	deepest := framed(2, strings.Repeat("\x02", schemadef.MaxDepth-1)+"\x00")
	if d := withSchema(t, sr.TypeAvro, avroList).Decode(t.Context(), deepest); d.ValueErr != nil {
		t.Error(d.ValueErr)
	}
}

func TestRefusedJSON(t *testing.T) {
	file := filepath.Join(t.TempDir(), "local.json")
	if err := os.WriteFile(file, []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	exponential := `"$ref":"#/$defs/d40","$defs":{"d0":false` +
		repeated(40, `,"d%[1]d":{"anyOf":[{"$ref":"#/$defs/d%[2]d"},{"$ref":"#/$defs/d%[2]d"}]}`) + `}}`
	longDefault := `{"type":"array","items":{"type":"record","name":"R","fields":[
		{"name":"a","type":"string","default":"` + strings.Repeat("a", 100_000) + `"}]}}`
	checkRefusals(t, map[sr.SchemaType][]refusal{
		sr.TypeAvro: {
			{avroOrder, `hello`, "not JSON"},
			{avroOrder, `{}`, "field id is missing"},
			{avroOrder, `{"id":1,"too":null}`, `shop.Order has no field "too"`},
			{avroOrder, `{"id":1,"to":{"city":7}}`, "to: city: want string"},
			{avroOrder, `{"id":2147483648}`, "id: want int"},
			{avroMoney, `1.234`, "scale"},
			{avroMoney, `1e999999`, "digits"},
			{longDefault, "[{}" + strings.Repeat(",{}", 5000) + "]", "too large"},
			{doubling(`,"default":{}`), `{"R24":{}}`, "too large"},
		},
		sr.TypeProtobuf: {{protoOrder, `{"too":1}`, `unknown field "too"`}},
		sr.TypeJSON: {
			{jsonOrder, `{"to":{}}`, "at '/to': missing property 'city'"},
			{`{"$ref":"file://` + file + `"}`, `1`, "not among the schema's references"},
			{`{"$schema":"file://` + file + `","type":"string"}`, `1`, "want string"}, // as draft 7, without the file
			{"{" + exponential, `1`, "too many steps"},
			{`{"$schema":"https://json-schema.org/draft/2020-12/schema",` + exponential, `1`, "too many steps"},
		},
	}, func(s *Session, text string) error {
		_, err := write(t, s, "", text)
		return err
	})
}

// FuzzDecode also fails for a panic that schemadef.Contain has turned into an error.
func FuzzDecode(f *testing.F) {
	for format, list := range examples() {
		for _, e := range list {
			payload, _ := hex.DecodeString(e.payload)
			f.Add(uint8(format), e.schema, payload, e.in)
		}
	}
	f.Fuzz(func(t *testing.T, format uint8, schema string, payload []byte, text string) {
		s := withSchema(t, sr.SchemaType(format%3), schema)
		d := s.Decode(t.Context(), framed(2, string(payload)))
		if d.ValueErr == nil && !jsontext.Value(d.Value).IsValid(jsonform.Lenient) {
			t.Errorf("decoded to %q", d.Value)
		}
		_, err := write(t, s, "", text)
		if failures := fmt.Sprint(d.ValueErr, err); strings.Contains(failures, "runtime error") {
			t.Error(failures)
		}
	})
}
