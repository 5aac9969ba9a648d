package priority

import "testing"

func TestParse(t *testing.T) {
	for text, want := range map[string]Level{"high": High, " LOW\n": Low, "Normal": Normal} {
		if got, err := Parse(text); err != nil || got != want {
			t.Errorf("%q is %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "9", "urgent"} {
		if _, err := Parse(text); err == nil || Of([]byte(text)) != Normal {
			t.Errorf("%q: %v, and %v in a header", text, err, Of([]byte(text)))
		}
	}
}
