package mirror

import (
	"slices"
	"strings"
	"testing"
)

func TestSelection(t *testing.T) {
	topics := []string{"__canary", "_schemas", "orders", "orders.v2", "pay-in", "pay-out"}
	for _, c := range []struct{ include, exclude, want string }{
		{"", "", "_schemas orders orders.v2 pay-in pay-out"},
		{"*", "pay-* _*", "orders orders.v2"},
		{"orders pay-??", "", "orders pay-in"},
		{"orders[.]*", "", "orders.v2"},
		{"__*", "", "__canary"},
	} {
		s := Selection{Include: strings.Fields(c.include), Exclude: strings.Fields(c.exclude)}
		got := slices.DeleteFunc(slices.Clone(topics), func(topic string) bool { return !s.Has(topic) })
		if err := s.Check(); err != nil || strings.Join(got, " ") != c.want {
			t.Errorf("%+v selects %v (%v), want %s", s, got, err, c.want)
		}
	}
	for _, pattern := range []string{"", "[a", "a|b", "^orders$", ".*", "pay.*"} {
		if (Selection{Include: []string{pattern}}).Check() == nil {
			t.Errorf("%q is accepted", pattern)
		}
	}
}
