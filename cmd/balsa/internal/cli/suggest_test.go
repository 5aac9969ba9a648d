package cli

import "testing"

func TestNearest(t *testing.T) {
	candidates := []string{"retention.ms", "retention.bytes", "segment.ms"}
	for word, want := range map[string]string{
		"retention.ms": "retention.ms", "retension.ms": "retention.ms", "segmnt.ms": "segment.ms", "compression": "", "": "",
	} {
		if got := Suggest(word, candidates); got != want {
			t.Errorf("nearest(%q) = %q, want %q", word, got, want)
		}
	}
}
