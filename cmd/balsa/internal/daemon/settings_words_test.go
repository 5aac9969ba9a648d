package daemon

import (
	"reflect"
	"strings"
	"testing"
)

func TestSplitCommands(t *testing.T) {
	for _, test := range []struct {
		text string
		want [][]string
	}{
		{"", nil},
		{" ;\n; ", nil},
		{"a  b;c\n\td", [][]string{{"a", "b"}, {"c"}, {"d"}}},
		{`a 'b; c' "d'e"f \; ''`, [][]string{{"a", "b; c", "d'ef", ";", ""}}},
	} {
		if got, err := splitCommands(test.text); err != nil || !reflect.DeepEqual(got, test.want) {
			t.Errorf("%q: %q, %v", test.text, got, err)
		}
	}
	for _, text := range []string{"a 'b", `"`, `a \`} {
		if got, err := splitCommands(text); err == nil {
			t.Errorf("%q: %q", text, got)
		}
	}
}

func FuzzQuoteWord(f *testing.F) {
	f.Add("plain")
	f.Add(`{"it's": [1]}`)
	f.Fuzz(func(t *testing.T, word string) {
		word = strings.ToValidUTF8(word, "")
		if got, err := splitCommands(quoteWord(word)); err != nil || !reflect.DeepEqual(got, [][]string{{word}}) {
			t.Errorf("%q comes back as %q, %v", word, got, err)
		}
	})
}
