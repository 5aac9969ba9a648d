package filter

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"balsa/log/batch"
)

func TestCost(t *testing.T) {
	list := func(n int, item string) string {
		return `{"v": [` + strings.Join(slices.Repeat([]string{item}, n), ",") + `]}`
	}
	long := strings.Repeat("a.", 8000)
	for _, test := range []struct {
		name, policy, value string
		headers             int
		costly              bool
	}{
		{"texts", list(1000, `"x"`), "y", 1, false},
		{"a usual pattern", list(1, `{"pattern": "order.*.#"}`), "order.eu.new", 1, false},
		{"another header", `{"w": [{"pattern": "#.a.#"}]}`, long, 1, false},
		{"searches in a long value", list(120, `{"pattern": "#.a.b.#"}`), long, 1, true},
		{"negated, as an alternative", `{"$or": [{}, ` + list(120, `{"anything-but": {"pattern": "#.a.#"}}`) + `]}`, long, 1, true},
		{"many headers", list(1000, `{"prefix": "x"}`), "", 1000, true},
		{"addresses", list(1000, `{"cidr": "10.0.0.0/8"}`), long, 1, true},
		{"hard numbers", list(100, `7`), "1e-320", 1, true},
	} {
		p, err := Parse(test.policy)
		if err != nil {
			t.Fatal(err)
		}
		r := batch.Record{Headers: slices.Repeat([]batch.RecordHeader{{Key: []byte("v"), Value: []byte(test.value)}}, test.headers)}
		if cost := p.Cost(&r); test.costly && cost < time.Millisecond || !test.costly && cost > time.Microsecond {
			t.Errorf("%s: the cost is %v", test.name, cost)
		}
	}
}

func TestMatchingEndsEarly(t *testing.T) {
	p, err := Parse(`{"v": [{"prefix": "a"}]}`)
	if err != nil {
		t.Fatal(err)
	}
	r := batch.Record{Headers: []batch.RecordHeader{{Key: []byte("v"), Value: []byte("a")}}}
	done := make(chan struct{})
	before := p.Matches(done, &r)
	close(done)
	if !before || p.Matches(done, &r) {
		t.Error("conditions are not compared until the end, and only until then")
	}
}

// matchesByDefinition tries every number of words for each #.
func matchesByDefinition(pattern, value []string) bool {
	switch {
	case len(pattern) == 0:
		return len(value) == 0
	case pattern[0] == "#":
		return matchesByDefinition(pattern[1:], value) || len(value) > 0 && matchesByDefinition(pattern, value[1:])
	}
	return len(value) > 0 && (pattern[0] == "*" || pattern[0] == value[0]) && matchesByDefinition(pattern[1:], value[1:])
}

func TestPatternAgreesWithItsDefinition(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	text := func(of ...string) string {
		words := make([]string, rng.IntN(8))
		for i := range words {
			words[i] = of[rng.IntN(len(of))]
		}
		return strings.Join(words, ".")
	}
	split := func(s string) []string {
		if s == "" {
			return nil
		}
		return strings.Split(s, ".")
	}
	check := func(p, value string) {
		if got := pattern(p).matches([]byte(value)); got != matchesByDefinition(split(p), split(value)) {
			t.Fatalf("pattern %q and value %q: %t", p, value, got)
		}
	}
	for range 50_000 {
		check(text("a", "b", "", "*", "#", "#"), text("a", "b", "", "*"))
	}
	for n := 55; n < 260; n++ { // phrases of more than 64 words
		check("#."+strings.Repeat("a.", 120)+"b.#", strings.Repeat("a.", n)+"b.c")
		check("#"+strings.Repeat(".", MaxPattern-2)+"#", "a"+strings.Repeat(".", n)+"a")
	}
}
