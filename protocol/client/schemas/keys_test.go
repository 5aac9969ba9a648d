package schemas

import (
	"encoding/binary"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"balsa/protocol/client/schemas/schemastest"
)

func TestFieldsInTheOrderOfTheirNumbers(t *testing.T) {
	const (
		schema = proto3 + `import "google/protobuf/any.proto"; message K { oneof who { int32 a = 1; } int32 b = 2;
			repeated K list = 3; map<int32, K> map = 4; google.protobuf.Any any = 5; }`
		inner = `"a":1,"b":2,"list":[],"map":{}`
	)
	checkExamples(t, sr.TypeProtobuf, []example{
		{schema, "", `{` + inner + `}`, "0008011002", ""},
		{
			schema, "", `{"b":0,"list":[{` + inner + `}],"map":{"1":{` + inner + `}},` +
				`"any":{"@type":"/K",` + inner + `}}`,
			"00" + "1a0408011002" + "22080801120408011002" + "2a0a0a022f4b120408011002", "",
		},
		{
			`message K { optional group G = 1 { oneof o { int32 a = 1; } optional int32 b = 2; } extensions 2; }
			extend K { optional int32 e = 2; }`, "", `{"G":{"a":1,"b":2},"[e]":3}`, "000b080110020c1003", "",
		},
	})
}

func TestStoredKeys(t *testing.T) {
	for _, c := range []struct {
		format          sr.SchemaType
		schema, payload string
		roundTrips      bool
	}{
		{sr.TypeAvro, `{"type":"map","values":"int"}`, "\x04\x02a\x02\x02b\x02\x00", true},
		{sr.TypeAvro, `{"type":"map","values":"int"}`, "\x04\x02b\x02\x02a\x02\x00", false},
		{sr.TypeAvro, `{"type":"array","items":"int"}`, "\x01\x02\x02\x00", false},
		{sr.TypeAvro, avroMoney, "\x06\x00\x00\x01", false},
		{sr.TypeProtobuf, proto3 + `message K { int32 a = 1; }`, "\x00\x08\x81\x01", true},
		{sr.TypeProtobuf, proto3 + `message K { int32 a = 1; }`, "\x02\x00\x08\x01", false},
		{sr.TypeProtobuf, proto3 + `message K { repeated int32 a = 1; }`, "\x00\x08\x01\x08\x02", false},
		{sr.TypeJSON, `{}`, `{"a": 1}`, false},
		{sr.TypeJSON, `{"type":"string"}`, `1`, false},
	} {
		s, stored := withSchema(t, c.format, c.schema), framed(2, c.payload).Value
		d := s.Decode(t.Context(), &kgo.Record{Topic: "t", Key: stored})
		if d.KeySchema == nil || s.KeyRoundTrips(t.Context(), d, stored) != c.roundTrips {
			t.Fatalf("%q: %+v, want a round trip: %t", c.payload, d, c.roundTrips)
		}
		if s.RestoreKey(t.Context(), "t", &kgo.Record{Key: []byte(`"edited"`)}, *d.KeySchema, stored) {
			t.Errorf("%q replaces an edited key", c.payload)
		}
		if !s.RestoreKey(t.Context(), "t", d.Record, *d.KeySchema, stored) || string(d.Key) != string(stored) {
			t.Errorf("%q is restored as %q", c.payload, d.Key)
		}
	}
}

func TestPlainLongKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := new(schemastest.Registry)
		fake.Add("t-value", sr.TypeAvro, `"string"`)
		fake.Add("keyed-key", sr.TypeAvro, `"string"`)
		s := open(t, fake).NewSession()
		decode := func(topic string, key uint64) Decoded {
			return s.Decode(t.Context(), &kgo.Record{Topic: topic, Key: binary.BigEndian.AppendUint64(nil, key)})
		}
		keys := []uint64{0x01_046162, 0x01_ffffff} // the first fits the schema of the values
		for i := range uint64(2 * missBurst) {
			keys = append(keys, 1_700_000_000_000+i<<24)
		}
		for _, key := range keys {
			if d := decode("t", key); d.KeyErr != nil || d.KeySchema != nil {
				t.Errorf("%d is read as %q, %v", key, d.Key, d.KeyErr)
			}
		}
		if d := decode("keyed", 0x02_046162); string(d.Key) != `"ab"` {
			t.Errorf("a key of eight bytes with a schema is read as %q, %v", d.Key, d.KeyErr)
		}
		for topic, want := range map[string]string{"keyed": "", "t": longDoubt} {
			if d := decode(topic, 0x02_046162); d.KeySchema == nil || d.KeySchema.Doubt != want {
				t.Errorf("in %s, the schema of a key is %+v, want the doubt %q", topic, d.KeySchema, want)
			}
		}
		wantError(t, decode("keyed", 0x02_ffffff).KeyErr, "unexpected EOF")
	})
}
