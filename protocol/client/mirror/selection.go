package mirror

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// Selection chooses topics by patterns such as orders and pay-*.
type Selection struct {
	Include []string // empty: all
	Exclude []string
}

// Check returns an error for a malformed pattern.
func (s Selection) Check() error {
	for _, pattern := range slices.Concat(s.Include, s.Exclude) {
		if strings.Contains(pattern, ".*") { // as a regular expression it would match more, unnoticed
			return fmt.Errorf("%q is ambiguous: write * for any text, or [.]* for a dot and any text", pattern)
		}
		if _, err := path.Match(pattern, ""); err != nil || pattern == "" || strings.ContainsAny(pattern, `|()^$+\ `) {
			return fmt.Errorf("%q is neither the name of a topic nor a pattern such as 'pay-*'", pattern)
		}
	}
	return nil
}

// Has says whether a topic is selected. Brokers and their vendors keep their own state in topics that
// begin with two underscores, so only a pattern that begins so selects these.
func (s Selection) Has(topic string) bool {
	const vendors = "__"
	matches := func(pattern string) bool {
		ok, _ := path.Match(pattern, topic) // Check has seen the pattern
		return ok
	}
	if slices.ContainsFunc(s.Exclude, matches) {
		return false
	}
	if strings.HasPrefix(topic, vendors) {
		return slices.ContainsFunc(s.Include, func(pattern string) bool {
			return strings.HasPrefix(pattern, vendors) && matches(pattern)
		})
	}
	return len(s.Include) == 0 || slices.ContainsFunc(s.Include, matches)
}

// unmatched returns the patterns of Include that match none of the topics.
func (s Selection) unmatched(topics []string) []string {
	return slices.DeleteFunc(slices.Clone(s.Include), func(pattern string) bool {
		return slices.ContainsFunc(topics, Selection{Include: []string{pattern}}.Has)
	})
}
