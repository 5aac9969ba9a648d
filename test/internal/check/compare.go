package check

import (
	"fmt"

	"balsa/test/internal/history"
)

// longestWait returns how many receives a job may wait in six partitions of three nodes, if it
// waits so many in one. A partition with a backlog has its turn in each round, so at worst every
// second receive.
func longestWait(single int) int { return 2 * single }

// Compare compares the Measures of one partition with those of six. Waits may be longer, up to
// longestWait. All other figures must be equal, and none may be 0. It returns a line for each
// figure.
func Compare(single, spread []*history.Event, r *Report) (lines []string) {
	name := func(e *history.Event) string { return fmt.Sprintf("%s, %s, %s", e.Group, e.Label, e.Key) }
	found := groupBy(spread, name)
	for _, one := range single {
		if len(found[name(one)]) != 1 {
			r.Add(Unlike, one, "%s was not measured with several partitions", name(one))
			continue
		}
		six := found[name(one)][0]
		line := fmt.Sprintf("%s: %d with one partition, %d with several", name(one), one.Count, six.Count)
		agree := six.Count == one.Count || one.Label == history.Wait && six.Count <= longestWait(one.Count)
		if !agree || one.Count == 0 {
			r.Add(Unlike, six, "%s", line)
		}
		lines = append(lines, line)
	}
	return lines
}
