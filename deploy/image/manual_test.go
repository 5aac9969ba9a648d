package main

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

const examples = "../../examples/testcontainers"

// `make testcontainers` runs the examples.
func TestManualShowsTheLinesOfTheExamples(t *testing.T) {
	unindented := func(file string) string {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return regexp.MustCompile(`(?m)^[ \t]+`).ReplaceAllString(string(text), "")
	}
	page := unindented("../../docs/containers.md")
	for language, file := range map[string]string{
		"go": "balsa_test.go", "java": "src/test/java/BalsaTest.java", "python": "test_balsa.py",
	} {
		_, rest, found := strings.Cut(page, "```"+language+"\n")
		lines, _, _ := strings.Cut(rest, "```")
		if !found || !strings.Contains(unindented(examples+"/"+language+"/"+file), lines) {
			t.Errorf("%s lacks the lines of the manual:\n%s", file, lines)
		}
	}
}
