package arch

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"balsa/internal/testenv"
)

const (
	maxColumns = 120
	tabColumns = 4
)

// Only lines that differ from the last release are checked.
func TestNewLinesAreNarrow(t *testing.T) {
	releases := strings.Split(strings.TrimSpace(readFile(t, "../compat/releases")), "\n")
	commit, _, _ := strings.Cut(releases[len(releases)-1], " ")
	released, err := exec.CommandContext(t.Context(), "git", "-C", "../..", "grep", "-h", "--no-color",
		"--no-line-number", "--no-column", "-e", "", commit, "--", "*.go").Output()
	if err != nil {
		testenv.Missing(t, "git cannot read the last release, "+commit+": "+err.Error())
	}
	old := wideLinesOf(string(released))
	for _, s := range load(t) {
		for _, number := range old.addedIn(s.text) {
			t.Errorf("%s:%d is too wide: wrap it at %d columns", s.path, number, maxColumns)
		}
	}
}

func TestWidthCheckIgnoresOnlyOldLines(t *testing.T) {
	full := strings.Repeat("x", maxColumns)
	text := strings.Join([]string{
		full,
		"\t" + full + " old", // moved and indented
		full + " old",        // copied
		full + "x",
		"\t" + full[tabColumns-1:],
		full + " `json:\"x\"`",
	}, "\n")
	if got, want := wideLinesOf(full+" old").addedIn(text), []int{3, 4, 5}; !slices.Equal(got, want) {
		t.Errorf("lines %v are reported, want %v", got, want)
	}
}

// wideLines counts lines by their text without white space. So a line stays the same when it moves to
// another file, or when gofmt realigns it.
type wideLines map[string]int

func wideLinesOf(text string) wideLines {
	lines := wideLines{}
	for line := range strings.SplitSeq(text, "\n") {
		if isWide(line) {
			lines[withoutSpace(line)]++
		}
	}
	return lines
}

// addedIn returns the numbers of the new wide lines in text. It removes the other ones from w.
func (w wideLines) addedIn(text string) (numbers []int) {
	for i, line := range strings.Split(text, "\n") {
		switch {
		case !isWide(line):
		case w[withoutSpace(line)] > 0:
			w[withoutSpace(line)]--
		default:
			numbers = append(numbers, i+1)
		}
	}
	return numbers
}

// unbreakable matches the end of a line that Go does not allow to be wrapped: a struct tag, or a
// directive to the linter. It does not count.
var unbreakable = regexp.MustCompile(" +(`\\w+:\".*\"`|//nolint:.*)$")

func isWide(line string) bool {
	return columns(line) > maxColumns && columns(unbreakable.ReplaceAllString(line, "")) > maxColumns
}

func columns(line string) int {
	return utf8.RuneCountInString(line) + (tabColumns-1)*strings.Count(line, "\t")
}

func withoutSpace(line string) string { return strings.Join(strings.Fields(line), "") }
