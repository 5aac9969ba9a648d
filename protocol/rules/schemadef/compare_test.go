package schemadef

import (
	"encoding/json/v2"
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"balsa/internal/jsonform"
)

// change is a pair of schemas. backward is a part of the faults when the new one reads the old one, and
// forward the other way round. An empty one means that there are none.
type change struct{ old, new, backward, forward string }

func checkChanges(t *testing.T, format Format, policy Policy, wrap func(string) string, changes []change) {
	t.Helper()
	for _, c := range changes {
		before, after := parse(t, format, wrap(c.old)), parse(t, format, wrap(c.new))
		for _, d := range []struct {
			reader, writer *Definition
			want           string
		}{
			{after, before, c.backward},
			{before, after, c.forward},
			{after, parse(t, format, wrap(c.new)), ""},
			{before, parse(t, format, wrap(c.old)), ""},
		} {
			got := d.reader.Faults(d.writer, policy)
			if (got == nil) != (d.want == "") || !strings.Contains(fmt.Sprint(got), d.want) {
				t.Errorf("reader %s\nwriter %s\ngot %v, want %q", d.reader.Text, d.writer.Text, got, d.want)
			}
		}
	}
}

// test/schemas compares many more pairs with Apache Avro's library.
func TestAvroChanges(t *testing.T) {
	x := func(kind string) string { return `{"name":"x","type":` + kind + `}` }
	enum := func(rest string) string { return x(`{"type":"enum",` + rest + `}`) }
	checkChanges(t, Avro, Strict, record, []change{
		{``, x(`"int"`), "x: the writer lacks this field", ""},
		{``, x(`["null","int"]`), "x: the writer lacks this field", ""},
		{``, x(`"string","default":null`), "", ""},
		{x(`"int"`), x(`"double"`), "", "x: the reader has int, but the writer double"},
		{x(`"string"`), x(`"bytes"`), "", ""},
		{x(`"int"`), x(`["null","long"]`), "", "the writer null"},
		{x(`["null","R"]`), x(`["R","null","int"]`), "", "x: no branch of the reader's union reads the writer's int"},
		{x(`"int"`), `{"name":"y","aliases":["x"],"type":"int"}`, "", "x: the writer lacks"},
		{enum(`"name":"E","symbols":["A"]`), enum(`"name":"E","symbols":["B","A"]`), "", "lacks the symbol B"},
		{enum(`"name":"E","symbols":["A"],"default":"A"`), enum(`"name":"b.E","symbols":["A","B"]`), "", ""},
		{enum(`"name":"E","symbols":[]`), enum(`"name":"F","aliases":["E"],"symbols":[]`), "", "the writer enum a.F"},
		{enum(`"name":"b.E","symbols":[]`), enum(`"name":"F","aliases":["E"],"symbols":[]`), "enum b.E", "enum a.F"},
		{x(`{"type":"fixed","name":"F","size":1}`), x(`{"type":"fixed","name":"F","size":2}`), "2 bytes", "1 bytes"},
		{
			x(`{"type":"array","items":{"type":"record","name":"I","fields":[]}}`),
			x(`{"type":"array","items":{"type":"record","name":"I","fields":[{"name":"y","type":"int"}]}}`),
			"x.y: ", "",
		},
	})
}

func TestProtobufChanges(t *testing.T) {
	a := func(body string) string { return "message A { " + body + " }" }
	checkChanges(t, Protobuf, Strict, func(text string) string { return proto3 + text }, []change{
		{a(`int32 x = 1;`), a(`optional int64 y = 1; string z = 2;`), "", ""},
		{a(`int32 x = 1;`), a(`sint32 x = 1;`), "A.x: field 1 is sint32 in the reader", "A.x: field 1 is int32"},
		{a(`string x = 1;`), a(`repeated bytes x = 1;`), "", ""},
		{a(`int32 x = 1;`), a(`repeated int32 x = 1;`), "A.x: a number cannot", "A.x: a number cannot"},
		{a(`int32 x = 1;`), a(`E x = 1; enum E { Z = 0; }`), "", ""},
		{a(``) + `message B {}`, `message B {}` + a(``), "", ""},
		{a(``), a(`message B {}`), "", "A.B: the reader lacks this message"},
		{a(`A x = 1; message B {}`), a(`B x = 1; message B {}`), "is A.B in the reader", "is A in the reader"},
		{a(`map<string, int32> m = 1;`), a(``), "", ""},
		{a(`map<string, int32> m = 1;`), a(`map<string, int64> n = 1;`), "", ""},
		{a(`map<string, int32> m = 1;`), a(`map<string, string> m = 1;`), "MEntry.value", "MEntry.value"},
		{a(`map<string, A> m = 1;`), a(`A m = 1;`), "map<string, A> in the writer", "map<string, A> in the reader"},
		{`package a;` + a(``), `package b;` + a(``), `package "b"`, `package "a"`},
		{a(`int32 x = 1;`), a(`oneof o { int32 x = 1; string y = 2; }`), "", ""},
		{a(`int32 x = 1; int32 y = 2;`), a(`oneof o { int32 x = 1; int32 y = 2; }`), "A.y: the writer can set it", ""},
		{a(`oneof o { int32 x = 1; }`), a(`oneof o { int32 x = 1; int32 y = 2; }`), "", "A.y: the reader's oneof o"},
		{a(`oneof o { int32 x = 1; } int32 y = 2;`), a(`oneof o { int32 x = 1; int32 y = 2; }`), "A.y", "A.y"},
	})
	checkChanges(t, Protobuf, Strict, a, []change{
		{``, `required int32 x = 1;`, "A.x: the reader requires", "A.x: the reader lacks this required"},
		{
			`extensions 9; extend A { optional int32 x = 9; }`, `extensions 9; extend A { optional A y = 9; }`,
			"A.y", "A.x",
		},
		{
			`map<int32, A> m = 1;`,
			`repeated E m = 1; message E { optional int32 k = 1; optional A v = 2; required int32 n = 3; }`,
			"A.E.n", "A.E",
		},
		{`oneof o { int32 x = 1; int32 y = 2; }`, `oneof p { int32 x = 1; }`, "A.y", ""},
		{`optional int32 x = 1;`, `required int32 x = 1;`, "A.x: the reader requires", ""},
	})

	with := func(kind string) *Definition {
		return parse(t, Protobuf, proto3+`import "b.proto";`+a(`B b = 1;`),
			Source{"b.proto", proto3 + `message B { ` + kind + ` x = 1; }`})
	}
	if got := fmt.Sprint(with("string").Faults(with("int32"), Strict)); !strings.Contains(got, "B.x") {
		t.Errorf("a change in an import: got %s", got)
	}
}

func TestJSONChanges(t *testing.T) {
	const (
		closed = `"additionalProperties":false`
		a, ab  = `"properties":{"a":{"type":"string"}}`, `"properties":{"a":{"type":"string"},"b":{"type":"integer"}}`
		draft  = `"$schema":"https://json-schema.org/draft/2020-12/schema",`
	)
	numbers := repeated(3000, "1#") + ","
	object := func(members string) string { return "{" + members + "}" }
	checkChanges(t, JSON, Strict, object, []change{
		{`"type":"integer"`, `"type":["number","null"]`, "", "type null, number"},
		{`"type":["null","string"]`, `"oneOf":[{"type":"null"},{"type":"string"}]`, "", ""},
		{`"type":"string"`, `"anyOf":[{"type":"string"},{"type":"array"}]`, "", "type array"},
		{`"title":"a","format":"email"`, `"description":"b"`, "", ""},
		{`"maxLength":3`, `"maxLength":4`, "", "maxLength"},
		{`"pattern":"a"`, `"pattern":"b"`, "pattern", "pattern"},
		{`"exclusiveMinimum":1`, `"minimum":1`, "", "exclusiveMinimum"},
		{`"multipleOf":0.4`, `"multipleOf":0.2`, "", "multipleOf"},
		{`"enum":["a"]`, `"enum":["b","a"]`, "", `value "b"`},
		{`"enum":[` + numbers + `0]`, `"enum":[` + numbers + `-1,0]`, "", "value -1"},
		{`"enum":[` + numbers + `null]`, `"anyOf":[{"type":"null"},{"enum":[` + numbers + `0]}]`, "", "value 0"},
		{`"const":"a"`, `"const":"a","enum":["b"]`, `value "a"`, ""},
		{`"$schema":"http://iglu.example/1-0-0#","type":"integer"`, `"type":"integer"`, "", ""},
		{
			`"patternProperties":{"^a":{"type":"string"}},` + closed,
			`"patternProperties":{"^a":{"type":"string"},"d$":{"type":"integer"}},` + closed,
			"d$", "additionalProperties",
		},
		{`"const":3`, `"type":"integer","maximum":5`, "", "only listed values"},
		{`"items":{"type":"string"},"uniqueItems":true`, `"items":{"type":"string"}`, "", "uniqueItems"},
		{`"items":[{}],"additionalItems":false`, draft + `"prefixItems":[{},{}],"items":false`, "", "limit of 1 items"},
		{a, ab, `#/properties/b: the writer does not describe the property "b"`, ""},
		{a + "," + closed, ab + "," + closed, "", `does not allow the writer's property "b"`},
		{a + "," + closed, a, "", "additionalProperties"},
		{a, `"properties":{"a":{"type":"integer"}}`, "#/properties/a: ", "#/properties/a: "},
		{a, a + `,"required":["a"]`, `requires the property "a"`, ""},
		{closed, `"properties":{"a":{"default":1}},"required":["a"],` + closed, "", `property "a"`},
		{`"patternProperties":{"^a":{"type":"string"}},` + closed, a, "", "additionalProperties"},
		{`"dependencies":{"a":["b"]}`, draft + `"dependentRequired":{"a":["b","c"]}`, `dependency of "a"`, ""},
		{`"not":{"type":"number"}`, `"not":{"type":"integer"}`, "", "not"},
		{`"if":{"minimum":1},"then":{"maximum":2}`, `"if":{"minimum":1},"then":{"maximum":3}`, "", "if"},
		{`"allOf":[{"minimum":1},{"maximum":5}]`, `"minimum":1,"maximum":6`, "", "maximum"},
		{
			`"properties":{"next":{"$ref":"#"},"n":{"$ref":"#/definitions/n"}},"definitions":{"n":{"type":"integer"}}`,
			`"properties":{"next":{"$ref":"#"},"n":{"type":"number"}}`, "", "#/definitions/n: ",
		},
		{
			draft + `"allOf":[{` + a + `}],"unevaluatedProperties":false`,
			draft + `"allOf":[{` + ab + `}],"unevaluatedProperties":false`, "", `property "b"`,
		},
	})
	checkChanges(t, JSON, Lenient, object, []change{
		{a, ab, "", ""},
		{`"enum":[{"a":1}]`, a, `value {"a":1}`, "only listed values"},
		{a, ab + `,"required":["b"]`, `requires the property "b"`, ""},
		{a, `"properties":{"a":{"type":"integer"}}`, "#/properties/a: ", "#/properties/a: "},
	})
}

func TestCostlyComparison(t *testing.T) {
	union := func(from int) string {
		var branches []string
		for i := range 1500 {
			branches = append(branches, fmt.Sprintf(`{"type":"string","pattern":"%d"}`, from+i))
		}
		return `{"anyOf":[` + strings.Join(branches, ",") + `]}`
	}
	reader := parse(t, JSON, union(0))
	if got := reader.Faults(parse(t, JSON, union(0)), Strict); got != nil {
		t.Errorf("with itself: %v", got)
	}
	if got := reader.Faults(parse(t, JSON, union(5000)), Strict); got == nil {
		t.Error("no fault")
	}

	constant := `{"definitions":{"e":{"const":[` + repeated(20000, `"#"`) + `]}},"properties":{` +
		repeated(600, `"p#":{"$ref":"\u0023/definitions/e"}`) + `}}`
	if got := parse(t, JSON, constant).Faults(parse(t, JSON, constant), Strict); !strings.Contains(fmt.Sprint(got),
		"too many steps") {
		t.Errorf("many uses of a large value: %v", got)
	}
}

// repeated joins n copies of a text, in each of which # is its number.
func repeated(n int, text string) string {
	all := make([]string, n)
	for i := range all {
		all[i] = strings.ReplaceAll(text, "#", strconv.Itoa(i))
	}
	return strings.Join(all, ",")
}

// The limits must be above the schemas that people have.
func TestLargeOrdinarySchemas(t *testing.T) {
	enum := `"enum":[` + repeated(250, `"v#"`) + `]`
	same := func(members string) change { return change{old: members, new: members + `,"title":"t"`} }
	checkChanges(t, JSON, Strict, func(members string) string { return "{" + members + "}" }, []change{
		{enum, `"type":"string","maxLength":10`, "", "only listed values"},
		same(enum + `,"allOf":[{"enum":[` + repeated(150, `"v#"`) + `]}]`),
		same(`"definitions":{"e":{` + enum + `}},"properties":{` +
			repeated(500, `"p#":{"$ref":"\u0023/definitions/e"}`) + `}`),
		same(`"properties":{` + repeated(10, `"p#":{"pattern":"^[\\p{L}\\p{N}\\p{P}]{#,255}$"}`) + `}`),
		same(`"$schema":"https://json-schema.org/draft/2020-12/schema","unevaluatedProperties":false,"allOf":[` +
			repeated(100,
				`{"if":{"properties":{"k":{"const":#}}},"then":{"properties":{"p#":{"type":"string"}}}}`) + `]`),
	})
	union := repeated(1500, `{"type":"record","name":"n#.R","fields":[{"name":"f#","type":"int"}]}`)
	checkChanges(t, Avro, Strict, func(branches string) string { return "[" + branches + "]" },
		[]change{{union, `"null",` + union, "", "null"}})
}

// jsonGenerator makes small schemas and values from so few names and numbers that they often meet.
type jsonGenerator struct{ *rand.Rand }

func (g jsonGenerator) pick(all ...any) any { return all[g.IntN(len(all))] }

func (g jsonGenerator) name() string { return []string{"a", "b", "ab"}[g.IntN(3)] }

func (g jsonGenerator) value(depth int) any {
	switch kind := g.IntN(4); {
	case depth > 0 && kind == 0:
		return []any{g.value(depth - 1), g.value(depth - 1), g.value(0)}[:g.IntN(4)]
	case depth > 0 && kind == 1:
		object := map[string]any{}
		for range g.IntN(3) {
			object[g.name()] = g.value(depth - 1)
		}
		return object
	}
	return g.pick(nil, true, false, 0, 1, 2, 1.5, "", "a", "ab", "b")
}

func (g jsonGenerator) schema(depth int) any {
	if g.IntN(8) == 0 {
		return g.pick(true, false)
	}
	s := map[string]any{}
	for range g.IntN(3) + depth/2 {
		g.addKeyword(s, depth)
	}
	return s
}

// addKeyword leaves out oneOf, format and default, with which the comparison is lenient on purpose.
func (g jsonGenerator) addKeyword(s map[string]any, depth int) {
	sub := func() any { return g.schema(depth - 1) }
	switch kind := g.IntN(6 + 10*min(depth, 1)); kind {
	case 0, 1:
		s["type"] = g.pick("null", "boolean", "integer", "number", "string", "array", "object", []any{"string", "null"})
	case 2:
		s[fmt.Sprint(g.pick("min", "max"), g.pick("Length", "Items", "Properties", "imum"))] = g.IntN(3)
	case 3:
		s[g.pick("exclusiveMinimum", "exclusiveMaximum", "multipleOf").(string)] = g.pick(1, 2, 0.5)
	case 4:
		s["enum"] = []any{g.value(1), "other"}
	case 5:
		s["required"], s["pattern"] = []any{g.name()}, g.name()
	case 6, 7:
		s["properties"] = map[string]any{g.name(): sub(), g.name(): sub()}
	case 8:
		more, _ := s["patternProperties"].(map[string]any)
		s["patternProperties"] = map[string]any{g.name(): sub()}
		maps.Copy(s["patternProperties"].(map[string]any), more)
	case 9, 10:
		s[g.pick("additionalProperties", "items", "not", "contains", "propertyNames").(string)] = sub()
	case 11:
		s["prefixItems"] = []any{sub()}
	case 12, 13:
		s[g.pick("anyOf", "allOf").(string)] = []any{sub(), sub()}
	case 14:
		s[g.pick("unevaluatedProperties", "unevaluatedItems").(string)] = sub()
	default:
		s["if"], s[g.pick("then", "else").(string)] = sub(), sub()
	}
}

// If a schema is called able to read another, the validator must accept each value that the other accepts.
func TestJSONVerdictsAgainstValidator(t *testing.T) {
	pairs, compatible := 6000, 0
	if testing.Short() {
		pairs /= 6
	}
	for seed := range pairs {
		g := jsonGenerator{rand.New(rand.NewPCG(uint64(seed), 0))}
		s := map[string]any{"$schema": "https://json-schema.org/draft/2020-12/schema"}
		for range 1 + g.IntN(3) {
			g.addKeyword(s, 2)
		}
		build := func() *Definition {
			text, _ := json.Marshal(s, jsonform.Stable)
			return parse(t, JSON, string(text))
		}
		w, r := build(), build()
		if faults := r.Faults(w, Strict); faults != nil {
			t.Errorf("seed %d: %s cannot read itself: %v", seed, w.Text, faults)
		}
		g.addKeyword(s, 2)
		if r = build(); g.IntN(2) == 0 {
			r, w = w, r
		}
		if r.Faults(w, Strict) != nil {
			continue
		}
		compatible++
		for range 100 {
			value, _ := json.Marshal(g.value(2), jsonform.Stable)
			if w.parsed.(jsonSchema).Check(value) == nil && r.parsed.(jsonSchema).Check(value) != nil {
				t.Errorf("seed %d: reader %s\nwriter %s\nare called compatible, but not for %s", seed, r.Text, w.Text,
					value)
				break
			}
		}
	}
	if compatible < pairs/4 || compatible > pairs*3/4 {
		t.Errorf("%d of %d pairs are compatible", compatible, pairs)
	}
}
