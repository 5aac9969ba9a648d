package arch

import (
	"fmt"
	"hash/crc32"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"balsa/internal/testenv"
)

const (
	maxColumns = 120
	tabColumns = 4

	// longLines lists the exceptions: each file, with a checksum for each of its long lines.
	longLines = "testdata/long-lines.txt"
)

// unbreakable matches the end of a line that Go does not allow to be wrapped: a struct tag, or a
// directive to the linter. It does not count.
var unbreakable = regexp.MustCompile(" +(`\\w+:\".*\"`|//nolint:.*)$")

// A long line may be indented or moved to another file. Any other change ends its exception, and
// -update never adds one, so the list can only shrink.
func TestLinesStayNarrow(t *testing.T) {
	listed := readFile(t, longLines)
	exceptions := map[string]int{}
	for word := range strings.FieldsSeq(listed) {
		exceptions[word]++
	}
	var remaining strings.Builder
	for _, s := range load(t) {
		var sums []string
		for i, line := range strings.Split(s.text, "\n") {
			if columns(line) <= maxColumns || columns(unbreakable.ReplaceAllString(line, "")) <= maxColumns {
				continue
			}
			sum := checksum(line)
			if exceptions[sum] == 0 {
				t.Errorf("%s:%d has %d columns: wrap it at %d", s.path, i+1, columns(line), maxColumns)
				continue
			}
			exceptions[sum]--
			sums = append(sums, sum)
		}
		if len(sums) > 0 {
			fmt.Fprintln(&remaining, s.path, strings.Join(sums, " "))
		}
	}
	testenv.Golden(t, longLines, remaining.String())
}

func columns(line string) int {
	return utf8.RuneCountInString(line) + (tabColumns-1)*strings.Count(line, "\t")
}

// checksum ignores white space, because gofmt realigns a line when its neighbours change.
func checksum(line string) string {
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(strings.Join(strings.Fields(line), ""))))
}
