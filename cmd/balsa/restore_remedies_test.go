package main

import (
	"regexp"
	"strings"
	"testing"
)

// take returns the first group of a pattern in the output of a command.
func take(t *testing.T, said, pattern string) string {
	t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(said)
	if found == nil {
		t.Fatalf("the output has no %s:\n%s", pattern, said)
	}
	return found[1]
}

// follow runs the command in an output that begins with some words, as a shell would.
func (k *kafka) follow(said, beginning string, more ...string) string {
	k.Helper()
	line := take(k.T, said, "`balsa ("+beginning+"[^`]*)`")
	var args []string
	for _, word := range regexp.MustCompile(`(?:'[^']*'|\S)+`).FindAllString(line, -1) {
		args = append(args, strings.ReplaceAll(word, "'", ""))
	}
	return k.must("", append(args, more...)...)
}
