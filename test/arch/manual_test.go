package arch

import (
	"os"
	"strings"
	"testing"
)

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// Each line of the file has a term that users of Kafka, SQS or RabbitMQ search for, and the section
// that answers it.
func TestSearchTermsFindTheirSections(t *testing.T) {
	for line := range strings.Lines(readFile(t, "testdata/search-terms.txt")) {
		term, target, _ := strings.Cut(strings.TrimSpace(line), "\t")
		page, anchor, _ := strings.Cut(target, "#")
		text := section(readFile(t, "../../docs/"+page), anchor)
		if !strings.Contains(strings.ToLower(text), strings.ToLower(term)) {
			t.Errorf("a search for %q does not find %s", term, target)
		}
	}
}

// section returns a heading and its prose, up to the next heading.
func section(page, anchor string) string {
	for text := range strings.SplitSeq(codeBlock.ReplaceAllString(page, ""), "\n#") {
		title, _, _ := strings.Cut(strings.TrimLeft(text, "# "), "\n")
		if anchorOf(title) == anchor {
			return text
		}
	}
	return ""
}
