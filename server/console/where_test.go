package console

import (
	"strings"
	"testing"
)

func TestWhere(t *testing.T) {
	const order = `{"city":"Lyon","zip":"69001","total":50.5,"id":9007199254740993,"paid":true,"note":null,"a.b":1,
		"big":18446744073709551615,"debt":-18446744073709551615,"huge":1e999,
		"items":[{"sku":"A-1"},{"sku":"A-7","tags":["red"]}]}`
	for condition, want := range map[string]bool{
		`city = Lyon`: true, `city=="Lyon"`: true, `city = lyon`: false, `city != Lyon`: false, `city ~ YO`: true, `city > Lille`: true,
		`zip = 69001`: true, `zip = "69001"`: true, `total = "50.5"`: false,
		`total = 50.50`: true, `total > 6`: true, `total <= 50.5`: true, `total < 50.5`: false, `total > many`: false, `total != many`: true,
		`id = 9007199254740993`: true, `id = 9007199254740992`: false,
		`big = 18446744073709551615`: true, `big = 18446744073709551614`: false, `big > 18446744073709551614`: true,
		`debt < -18446744073709551614`: true, `huge > 1`: true, `total > nan`: false, `a.b = +01`: true, `a.b = 1.0`: true,
		`paid = true`: true, `paid > false`: false, `note = null`: true, `a.b = 1`: true,
		`items.sku = A-7`: true, `items.tags = red`: true, `items.sku = A-2`: false,
		`items.tags`: true, `missing`: false, `missing != 1`: false, `city.name = Lyon`: false,
	} {
		w, problem := parseWhere(condition)
		if problem != nil || w.matches([]byte(order)) != want {
			t.Errorf("%s: %v, want %v", condition, problem, want)
		}
	}
	for _, condition := range []string{"= 1", "a =", "a => 1", "a ! b", strings.Repeat("a", maxWhere+1), strings.Repeat("a.", maxPath) + "a"} {
		if _, problem := parseWhere(condition); problem == nil {
			t.Errorf("%.40s is taken", condition)
		}
	}
	w, _ := parseWhere("a = 1")
	largest := `{"a":1}` + strings.Repeat(" ", maxJSON-7)
	for value, want := range map[string]bool{"": false, "a = 1": false, `{"a":1`: false, largest: true, largest + " ": false} {
		if w.matches([]byte(value)) != want {
			t.Errorf("%d bytes %.20q: want %v", len(value), value, want)
		}
	}
}
