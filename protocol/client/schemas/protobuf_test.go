package schemas

import (
	"encoding/base64"
	"strings"
	"testing"

	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

// serialized returns a schema as a descriptor in base64, after a change.
func serialized(t *testing.T, text string, change func(*descriptorpb.FileDescriptorProto)) string {
	t.Helper()
	handler := reporter.NewHandler(nil)
	tree, err := parser.Parse("a.proto", strings.NewReader(text), handler)
	if err != nil {
		t.Fatal(err)
	}
	parsed, err := parser.ResultFromAST(tree, false, handler)
	if err != nil {
		t.Fatal(err)
	}
	file := parsed.FileDescriptorProto()
	change(file)
	raw, _ := proto.Marshal(file)
	return base64.StdEncoding.EncodeToString(raw)
}

func TestProtobufAsRegistriesHoldIt(t *testing.T) {
	const (
		entry    = `{ option map_entry = true; string key = 1; int32 value = 2; }`
		optional = `{ option map_entry = true; optional string key = 1; optional int32 value = 2; }`
		pair     = "000a050a01611001"
	)
	edition2024 := serialized(t, `edition = "2023"; message M { int32 a = 1; }`,
		func(file *descriptorpb.FileDescriptorProto) {
			features := &descriptorpb.FeatureSet{EnforceNamingStyle: descriptorpb.FeatureSet_STYLE_LEGACY.Enum()}
			file.Edition = descriptorpb.Edition_EDITION_2024.Enum()
			file.Options = &descriptorpb.FileOptions{Features: features}
		})
	noJSONNames := serialized(t, proto3+`message M { int32 a_b = 1; int32 c = 2; }`,
		func(file *descriptorpb.FileDescriptorProto) {
			for _, field := range file.GetMessageType()[0].GetField() {
				field.JsonName = nil
			}
		})
	checkExamples(t, sr.TypeProtobuf, []example{
		{noJSONNames, "", `{"aB":1}`, "000801", `{"a_b":1,"c":0}`},
		{
			proto3 + `package p; message M { repeated .p.M.ABEntry a_b = 1; message ABEntry ` + entry + `}`,
			"", `{"a_b":{"a":1}}`, pair, "",
		},
		{proto3 + `message M { repeated AEntry a = 1; message AEntry ` + optional + `}`, "", `{"a":{"a":1}}`, pair, ""},
		{`message M { repeated AEntry a = 1; message AEntry ` + optional + `}`, "", `{"a":{"a":1}}`, pair, ""},
		{
			proto3 + `message M { repeated Pair a = 1; } message Pair ` + entry,
			"", `{"a":[{"key":"a","value":1}]}`, pair, "",
		},
		{
			proto3 + `message M { repeated aEntry a = 1; message aEntry ` + entry + `}`,
			"", `{"a":[{"key":"a","value":1}]}`, pair, "",
		},
		{proto3 + `import public "shop/a.proto";`, "Address", `{"city":"a"}`, "000a0161", ""},
		{
			proto3 + `import public "google/protobuf/wrappers.proto";`,
			"google.protobuf.Int32Value", `7`, "02080807", "",
		},
		{
			proto3 + `option php_generic_services = true; message M { option (mine) = {a: 1};
			repeated int32 a = 1 [(confluent.field_meta) = {doc: "x"}, packed = false, json_name = "b"]; }`,
			"", `{"b":[1]}`, "000801", `{"a":[1]}`,
		},
		{`message M { optional int32 a = 1 [default = 7]; optional group G = 2 {} }`, "", `{"a":7}`, "000807", ""},
		{
			`/* a */ edition = '2024'; import option "mine.proto"; option features.enforce_naming_style = STYLE_LEGACY;
			option features.(pb.go).api_level = API_OPEN; option features = { field_presence: IMPLICIT };
			export message M { local enum E { A = 0; } E local = 1;
			int32 a = 2 [features.field_presence = EXPLICIT]; }`, "", `{"local":"A","a":0}`, "001000", "",
		},
		{edition2024, "", `{"a":0}`, "000800", ""},
	})
}

func TestMessageBehindAMap(t *testing.T) {
	const (
		nested = `message Paid { int32 a = 1; string p = 2; } message Refunded { int32 a = 1; string r = 3; }`
		hidden = proto3 + `message Order { map<string, string> tags = 1; ` + nested + `}`
		spelt  = proto3 + `message Order { repeated TagsEntry tags = 1;
			message TagsEntry { option map_entry = true; string key = 1; string value = 2; }` + nested + `}`
	)
	descriptor := serialized(t, hidden, func(*descriptorpb.FileDescriptorProto) {})
	for _, c := range []struct{ schema, payload, message, other string }{
		{hidden, "\x04\x00\x00\x08\x07", "Order.Paid", ""},
		{hidden, "\x04\x00\x02\x08\x07", "Order.Refunded", "Order.Paid"},
		{hidden, "\x04\x00\x02\x1a\x00", "Order.Refunded", ""},
		{hidden, "\x04\x00\x02\x12\x00", "Order.Paid", ""},
		{hidden, "\x04\x00\x04\x08\x07", "Order.Refunded", ""},
		{spelt, "\x04\x00\x02\x08\x07", "Order.Paid", ""},
		{descriptor, "\x04\x00\x02\x08\x07", "Order.Paid", "Order.Refunded"},
	} {
		d := withSchema(t, sr.TypeProtobuf, c.schema).Decode(t.Context(), framed(2, c.payload))
		if s := d.ValueSchema; s == nil || s.Message != c.message ||
			!strings.Contains(s.Doubt, c.other) || (s.Doubt == "") != (c.other == "") {
			t.Errorf("%q is %+v, %v; want %s, or else %q", c.payload, s, d.ValueErr, c.message, c.other)
		}
	}
	for schema, want := range map[string]string{hidden: "\x02", spelt: "\x04", descriptor: "\x04"} {
		encoder, err := withSchema(t, sr.TypeProtobuf, schema).Latest(t.Context(), "t", Value, "Order.Refunded")
		if err != nil || string(encoder.frame[idBytes:]) != "\x04\x00"+want ||
			(encoder.Schema.Doubt == "") != (schema == spelt) {
			t.Errorf("%s is written with %+v, %v", schema, encoder, err)
		}
	}
}
