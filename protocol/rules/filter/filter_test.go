package filter

import (
	"fmt"
	"strings"
	"testing"

	"balsa/log/batch"
)

// record makes a record of words such as type=order. The name key is that of the record's key.
func record(text string) *batch.Record {
	r := &batch.Record{}
	for _, pair := range strings.Fields(text) {
		name, value, _ := strings.Cut(pair, "=")
		if name == "key" {
			r.Key = []byte(value)
			continue
		}
		r.Headers = append(r.Headers, batch.RecordHeader{Key: []byte(name), Value: []byte(value)})
	}
	return r
}

func TestMatches(t *testing.T) {
	for _, test := range []struct {
		policy string
		yes    []string
		no     []string
	}{
		{`{}`, []string{"", "a=1"}, nil},
		{`{"a": ["x", "y"]}`, []string{"a=x", "a=y b=z", "a=z a=x"}, []string{"", "a=z", "b=x", "a=", "A=x"}},
		{`{"a": ["x"], "b": ["y"]}`, []string{"a=x b=y"}, []string{"a=x", "b=y", "a=x b=z"}},
		{`{"a": [{"prefix": "or"}]}`, []string{"a=order", "a=or"}, []string{"a=o", "a=for", ""}},
		{`{"a": [{"suffix": ".png"}]}`, []string{"a=cat.png"}, []string{"a=png", ""}},
		{`{"a": [{"equals-ignore-case": "Rome"}]}`, []string{"a=ROME"}, []string{"a=rom"}},
		{`{"a": [{"anything-but": "x"}]}`, []string{"a=y", "a=x a=y"}, []string{"a=x", ""}},
		{`{"a": [{"anything-but": ["x", 5]}]}`, []string{"a=y", "a=6"}, []string{"a=x", "a=5.0", ""}},
		{`{"a": [{"anything-but": {"prefix": "or"}}]}`, []string{"a=bill"}, []string{"a=order", ""}},
		{`{"a": [100]}`, []string{"a=100", "a=1e2", "a=100.0"}, []string{"a=10", "a=x", "a=", "a=0x64"}},
		{`{"a": ["rugby"]}`, []string{`a=["golf","rugby"]`}, []string{`a=["golf"]`, `a=["rugby"`, `a=[]`}},
		{`{"a": [{"numeric": [">", 5]}]}`, []string{`a=[1,7]`}, []string{`a=[1,2]`}},
		{`{"a": [null]}`, []string{`a=["x",null]`}, []string{`a=["x"]`, "a=null", "a=", ""}},
		{`{"a": [{"prefix": "["}]}`, []string{`a=["x"]`}, []string{`a=["x"] sqs.types={"a":"String.Array"}`}},
		{`{"a": [{"anything-but": "x"}]}`, []string{`a=["x","y"] sqs.types={"a":"String.Array"}`}, []string{`a=["x"] sqs.types={"a":"String.Array"}`}},
		{`{"a": [true]}`, []string{"a=true"}, []string{"a=false"}},
		{`{"a": [{"numeric": ["=", 5]}]}`, []string{"a=5", "a=5.0"}, []string{"a=4", "a=five", "a=inf", "a=nan"}},
		{`{"a": [{"numeric": [">", 0, "<=", 100]}]}`, []string{"a=0.1", "a=100"}, []string{"a=0", "a=-1", "a=101", "a=1" + strings.Repeat("0", 40)}},
		{`{"a": [{"numeric": [">=", 1]}]}`, []string{"a=1", "a=2"}, []string{"a=0"}},
		{`{"a": [{"numeric": ["<", 1]}]}`, []string{"a=0"}, []string{"a=1", "a=2"}},
		{`{"a": [{"exists": true}]}`, []string{"a=", "a=x"}, []string{"", "b=x"}},
		{`{"a": [{"exists": false}]}`, []string{"", "b=x"}, []string{"a=", "a=x"}},
		{`{"a": [{"exists": false}, "x"]}`, []string{"", "a=x"}, []string{"a=y"}},
		{`{"a": [{"cidr": "10.0.0.0/24"}]}`, []string{"a=10.0.0.255"}, []string{"a=10.0.1.0", "a=x"}},
		{`{"$key": ["k1"], "a": ["x"]}`, []string{"key=k1 a=x"}, []string{"a=x", "key=k2 a=x"}},
		{`{"$key": [{"exists": false}]}`, []string{"a=x"}, []string{"key="}},
		{`{"a": ["x"], "$or": [{"b": ["1"]}, {"c": ["2"], "d": ["3"]}]}`, []string{"a=x b=1", "a=x c=2 d=3"}, []string{"a=x", "b=1", "a=x c=2"}},
		{`{"$key": [{"pattern": "order.*"}]}`, []string{"key=order.new"}, []string{"key=order", "key=order.new.eu", "order.new=x"}},
	} {
		p, err := Parse(test.policy)
		if err != nil {
			t.Errorf("%s: %v", test.policy, err)
			continue
		}
		for _, text := range test.yes {
			if !p.Matches(nil, record(text)) {
				t.Errorf("%s does not match %q", test.policy, text)
			}
		}
		for _, text := range test.no {
			if p.Matches(nil, record(text)) {
				t.Errorf("%s matches %q", test.policy, text)
			}
		}
	}
}

// The cases are those of RabbitMQ's documentation of topic exchanges, and its edge cases.
func TestPattern(t *testing.T) {
	for _, test := range []struct{ pattern, yes, no string }{
		{"*.orange.*", "quick.orange.rabbit lazy.orange.elephant", "quick.orange.new.rabbit orange lazy.brown.fox"},
		{"*.*.rabbit", "quick.orange.rabbit lazy.pink.rabbit", "lazy.rabbit"},
		{"lazy.#", "lazy lazy.brown.fox lazy.orange.new.rabbit", "lazier quick.lazy"},
		{"#", "a a.b .", ""},
		{"#.b.#.c", "b.c a.b.c a.b.b.x.c.c", "a.b b.c.a"},
		{"#.a.b", "a.b a.a.b a.b.a.b", "a.b.a"},
		{"a.#.#", "a a.b", "b"},
		{"a..b", "a..b", "a.b a.x.b"},
		{"*", "a", "a.b ."},
	} {
		p := pattern(test.pattern)
		for _, text := range strings.Fields(test.yes) {
			if !p.matches([]byte(text)) {
				t.Errorf("%s does not match %s", test.pattern, text)
			}
		}
		for _, text := range strings.Fields(test.no) {
			if p.matches([]byte(text)) {
				t.Errorf("%s matches %s", test.pattern, text)
			}
		}
	}
	for text, matchesEmpty := range map[string]bool{"": true, "#": true, "*": false, "a": false} {
		if pattern(text).matches(nil) != matchesEmpty {
			t.Errorf("pattern %q and an empty value: want %t", text, matchesEmpty)
		}
	}
}

func TestParseRefuses(t *testing.T) {
	many := func(n int, item string) string {
		items := make([]string, n)
		for i := range items {
			items[i] = fmt.Sprintf(item, i)
		}
		return strings.Join(items, ",")
	}
	deep := func(n int) string {
		return strings.Repeat(`{"$or": [{}, `, n) + `{}` + strings.Repeat(`]}`, n)
	}
	for _, valid := range []string{
		`{` + many(MaxNames, `"n%d": ["x"]`) + `}`, `{"a": [` + many(MaxConditions, `"%d"`) + `]}`, deep(MaxDepth),
		`{"a": [{"pattern": "` + strings.Repeat("a", MaxPattern) + `"}]}`,
	} {
		if _, err := Parse(valid); err != nil {
			t.Errorf("%.60s: %v", valid, err)
		}
	}
	for text, want := range map[string]string{
		``: "JSON object", `null`: "JSON object", `[]`: "JSON object", `{"a": "x"}`: "list", `{"a": []}`: "list", `{"a": [[]]}`: "a value is",
		`{"a": [["x"]]}`: "value", `{"a": [{}]}`: "one name", `{"a": [{"prefix": "x", "suffix": "y"}]}`: "one name",
		`{"a": [{"prefix": 5}]}`: "text", `{"a": [{"prefix": null}]}`: "text", `{"a": [{"like": "x"}]}`: "like", `{"a": [{"exists": "yes"}]}`: "true or false",
		`{"a": [{"numeric": ["~", 5]}]}`: "comparisons", `{"a": [{"numeric": [">"]}]}`: "comparisons", `{"a": [{"numeric": [">", "5"]}]}`: "comparisons",
		`{"a": [{"cidr": "home"}]}`: "network", `{"a": [{"anything-but": []}]}`: "at least one", `{"a": [{"anything-but": {"exists": true}}]}`: "exists",
		`{"$or": [{}]}`: "two policies", `{"$and": ["x"]}`: "$and", `{"a": [1e999]}`: "too large",
		`{` + many(MaxNames+1, `"n%d": ["x"]`) + `}`:                        "at most 20 names",
		`{"a": [` + many(MaxConditions+1, `"%d"`) + `]}`:                    "at most 1000 values",
		`{"a": [{"pattern": "` + strings.Repeat("a", MaxPattern+1) + `"}]}`: "longer than 255 bytes",
		deep(MaxDepth + 1): "within each other",
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.60s: %v, want %q", text, err, want)
		}
	}
}

func TestMatchesAllocatesNothing(t *testing.T) {
	p, err := Parse(`{"type": ["order", {"prefix": "bill"}], "price": [{"numeric": [">", 5]}], "$key": [{"pattern": "eu.#.x"}], "$or": [{"a": ["1"]}, {"b": [{"anything-but": "2"}]}]}`)
	if err != nil {
		t.Fatal(err)
	}
	r := record("trace=0123456789abcdef type=billing price=12.50 key=eu.a.b.x b=3")
	if !p.Matches(nil, r) {
		t.Fatal("it does not match")
	}
	if n := testing.AllocsPerRun(100, func() { p.Matches(nil, r) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func FuzzParse(f *testing.F) {
	f.Add(`{"a": ["x", 5, {"prefix": "y"}, {"anything-but": {"suffix": "z"}}], "$or": [{"$key": [{"pattern": "#.a.*"}]}, {"b": [{"exists": false}]}]}`, "a=x key=b.a.c")
	f.Add(`{"a": [{"numeric": [">", 1, "<", 5]}, {"cidr": "::/0"}]}`, "a=3")
	f.Fuzz(func(_ *testing.T, policy, text string) {
		if p, err := Parse(policy); err == nil {
			p.Matches(nil, record(text))
		}
	})
}

func BenchmarkMatches(b *testing.B) {
	p, err := Parse(`{"type": ["order", "invoice"], "price": [{"numeric": [">", 5]}]}`)
	if err != nil {
		b.Fatal(err)
	}
	r := record("trace=0123456789abcdef type=invoice price=12.50")
	for b.Loop() {
		p.Matches(nil, r)
	}
}
