package schemas

import (
	"encoding/hex"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"balsa/protocol/client/schemas/schemastest"
)

// checkExamples requires that each example is written as its payload, and read from it.
func checkExamples(t *testing.T, format sr.SchemaType, list []example) {
	t.Helper()
	for _, e := range list {
		s := withSchema(t, format, e.schema)
		record, err := write(t, s, e.message, e.in)
		if e.out == "" {
			e.out = e.in
		}
		if err != nil || hex.EncodeToString(record.Value) != "0000000002"+e.payload {
			t.Errorf("%s\n%s is written as %x, %v; want %s", e.schema, e.in, record.Value, err, e.payload)
		} else if d := s.Decode(t.Context(), record); string(d.Value) != e.out {
			t.Errorf("%s\n%s is read as %q, %v", e.schema, e.in, d.Value, d.ValueErr)
		}
	}
}

func avroRecord(name, fields string) string {
	return fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, fields)
}

func TestAvroAsRegistriesHoldIt(t *testing.T) {
	const symbols = `{"type":"enum","name":"E","symbols":["in-stock","1st"],"default":"none"}`
	decimal := func(attributes string) string { return `{"type":"bytes","logicalType":"decimal"` + attributes + `}` }
	checkExamples(t, sr.TypeAvro, []example{
		{avroRecord("shop-db.public.1.Value", `{"name":"größe","type":"int"}`), "", `{"größe":7}`, "0e", ""},
		{avroRecord("a..R$1", `{"name":"a b.c","type":`+symbols+`}`), "", `{"a b.c":"1st"}`, "02", ""},
		{
			avroRecord("shop-db.Envelope", `{"name":"before","type":["null",`+avroRecord("Value", "")+`]},
			{"name":"after","type":["int","Value"]}`), "", `{"before":null,"after":{"shop-db.Value":{}}}`, "0002", "",
		},
		{
			`{"type":"record","name":"R","namespace":null,"doc":null,"aliases":null,"fields":[
			{"name":"a","type":{"type":"int","logicalType":null},"order":"ASCENDING","doc":7}]}`,
			"", `{"a":1}`, "02", "",
		},
		{
			avroRecord("shop.R", `{"name":"a","type":{"type":"Address"}},{"name":"b","type":"shop.Address"}`),
			"", `{"a":{"city":""},"b":{"city":""}}`, "0000", "",
		},
		{avroRecord("shop.Address", `{"name":"zip","type":"int"}`), "", `{"zip":1}`, "02", ""},
		{avroRecord("R", `{"name":"a","type":"array","items":"int"}`), "", `{"a":[1]}`, "020200", ""},
		{
			avroRecord("x.R", `{"name":"a","type":{"type":"fixed","name":"F","namespace":"","size":1}},
			{"name":"b","type":"F"}`), "", `{"a":"AQ==","b":"AQ=="}`, "0101", "",
		},
		{`["null",` + decimal(`,"precision":2,"scale":4`) + `]`, "", `"AQ=="`, "020201", ""},
		{`["null",` + decimal(`,"precision":2,"scale":-1`) + `]`, "", `"AQ=="`, "020201", ""},
		{`["null",` + decimal(`,"precision":0`) + `]`, "", `"AQ=="`, "020201", ""},
		{avroRecord("R", `{"name":"a","type":"long","logicalType":"timestamp-millis"}`), "", `{"a":5}`, "0a", ""},
		{
			avroRecord("R", `{"name":"a","type":"bytes","logicalType":"decimal","precision":9,"scale":2}`),
			"", `{"a":"1234"}`, "06d76df8", "",
		},
		{`["null",` + decimal(``) + `]`, "", `"AQ=="`, "020201", ""},
		{decimal(`,"precision":2147483647,"scale":1`), "", `0.1`, "01", ""},
		{decimal(`,"precision":10`), "", `517`, "0205", ""}, // a whole schema of bytes has no length
		{`{"type":"fixed","name":"F","size":1,"logicalType":"decimal","precision":3}`, "", `"AQ=="`, "01", ""},
		{`{"type":"fixed","name":"F","size":1,"logicalType":"decimal","precision":2}`, "", `1`, "01", ""},
	})
}

func TestAvroTypeInTwoVersions(t *testing.T) {
	session := func(secondFields string) *Session {
		fake := new(schemastest.Registry)
		fake.Add("Size", sr.TypeAvro, avroRecord("Size", `{"name":"a","type":"int"}`))
		fake.Add("Box", sr.TypeAvro, avroRecord("Box", `{"name":"size","type":"Size"}`), "Size")
		fake.Add("Size", sr.TypeAvro, avroRecord("Size", secondFields))
		fake.Add("t-value", sr.TypeAvro, `"Box"`, "Box", "Size")
		return open(t, fake).NewSession()
	}
	s := session(`{"name":"a","type":"int"},{"name":"b","type":"int"}`)
	for payload, text := range map[string]string{"\x02": `{"size":{"a":1}}`, "\x02\x04": `{"size":{"a":1,"b":2}}`} {
		if d := s.Decode(t.Context(), framed(4, payload)); string(d.Value) != text || d.ValueSchema.Doubt != "" {
			t.Errorf("%q is read as %q, %v", payload, d.Value, d.ValueErr)
		}
		if record, err := write(t, s, "", text); err != nil || string(record.Value[idBytes:]) != payload {
			t.Errorf("%s is written as %q, %v", text, record.Value, err)
		}
	}
	d := session(`{"name":"renamed","type":"int"}`).Decode(t.Context(), framed(4, "\x02"))
	if string(d.Value) != `{"size":{"a":1}}` || d.ValueSchema.Doubt == "" {
		t.Errorf("a record that fits both versions is read as %q, %+v", d.Value, d.ValueSchema)
	}
}
