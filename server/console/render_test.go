package console

import "testing"

// A broker would find a broken template only when somebody opens its page.
func TestAllPagesParse(t *testing.T) {
	pages, err := parseTemplates(false)
	if len(pages) == 0 {
		t.Fatalf("no pages: %v", err)
	}
	for name, parse := range pages {
		if _, err := parse(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
