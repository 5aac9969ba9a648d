package bounds

import (
	"errors"
	"regexp/syntax"
	"strings"
	"testing"
)

func TestCompile(t *testing.T) {
	for _, test := range []struct {
		name, expression string
		ok               bool
	}{
		{"names", "orders|payments-.*", true},
		{"at the limit", strings.Repeat("x", maxPatternLength), true},
		{"too long", strings.Repeat("x", maxPatternLength+1), false},
		{"a repetition", "a{1000}", true},
		{"many repetitions", strings.Repeat("a{1000}", 20), false},
		{"nested repetitions", "((a{10}){10}){10}", true},
		{"a closed parenthesis", "a)|(b", false},
		{"an open parenthesis", "(a", false},
	} {
		t.Run(test.name, func(t *testing.T) {
			if _, err := CompilePattern(test.expression); (err == nil) != test.ok {
				t.Errorf("got %v", err)
			}
		})
	}
	if _, err := CompilePattern("("); !errors.As(err, new(*syntax.Error)) {
		t.Errorf("no syntax error: %v", err)
	}
	re, err := CompilePattern("a|b")
	if err != nil || !re.MatchString("b") || re.MatchString("ab") {
		t.Errorf("matches other strings; %v", err)
	}
}

func TestCheckSyntax(t *testing.T) {
	for expression, valid := range map[string]bool{`(?i)a`: true, `(?s-i:a)b`: true, `[(?i-m)]`: true, `(?i`: false, `a)`: false, `\p{Greek}`: true, `\p{Nowhere}`: false} {
		if err := CheckPattern(expression); (err == nil) != valid {
			t.Errorf("%s: %v", expression, err)
		}
	}
	for classes, checked := range map[int]bool{checkedClasses - 1: true, checkedClasses: false} {
		if err := CheckPattern(strings.Repeat(`\pL`, classes) + `\p{Nowhere}`); (err != nil) != checked {
			t.Errorf("after %d classes: %v", classes, err)
		}
	}
	// Compiling would allocate for each of the repeated groups.
	if n := testing.AllocsPerRun(1, func() { _ = CheckPattern(`(a|bc){1000}`) }); n > 100 {
		t.Errorf("%v allocations", n)
	}
}
