package testenv

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// update is a flag only of tests, because programs below test/ import this package as well.
var update = func() *bool {
	if !testing.Testing() {
		return new(false)
	}
	return flag.Bool("update", false, "rewrite golden files and transcripts; review the difference")
}()

// Updating reports whether the test runs with -update.
func Updating() bool { return *update }

// Golden fails the test unless a file contains exactly got. With -update it writes the file
// instead, unless the test has failed already.
func Golden(t testing.TB, file, got string) {
	t.Helper()
	if Updating() && !t.Failed() {
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil { //nolint:forbidigo // only tests call it
			t.Fatal(err)
		}
	}
	if want := read(t, file); got != want {
		t.Errorf("the output differs from %s (-update rewrites it) at %s", file, FirstDifference(got, want))
	}
}

// Transcripts runs a subtest for each file testdata/*.txt.
func Transcripts(t *testing.T, run func(t *testing.T, file string)) {
	t.Helper()
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no transcripts in testdata: %v", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) { run(t, file) })
	}
}

// Transcript runs the commands of a golden file. A line that begins with "> " is a command, and the
// lines below it are the output that run must return. Empty lines and comments (#) are kept.
func Transcript(t testing.TB, file string, run func(command string, args []string) string) {
	t.Helper()
	var got strings.Builder
	for line := range strings.Lines(read(t, file)) {
		switch words := strings.Fields(line); {
		case len(words) == 0, line[0] == '#':
			got.WriteString(line)
		case strings.HasPrefix(line, "> ") && len(words) > 1:
			fmt.Fprintln(&got, strings.TrimSuffix(line, "\n"))
			if out := run(words[1], words[2:]); out != "" {
				fmt.Fprintln(&got, strings.TrimSuffix(out, "\n"))
			}
		}
	}
	Golden(t, file, got.String())
}

// FirstDifference describes the first line in which two texts differ, with the lines around it.
func FirstDifference(got, want string) string {
	const around = 5
	g, w := strings.Split(got, "\n"), strings.Split(want, "\n")
	i := 0
	for i < len(g) && i < len(w) && g[i] == w[i] {
		i++
	}
	show := func(lines []string) string { return strings.Join(lines[:min(around, len(lines))], "\n  ") }
	return fmt.Sprintf("line %d, after:\n  %s\ngot:\n  %s\nwant:\n  %s",
		i+1, show(g[max(0, i-around):i]), show(g[i:]), show(w[i:]))
}

func read(t testing.TB, file string) string {
	t.Helper()
	text, err := os.ReadFile(file) //nolint:forbidigo // only tests call it
	if err != nil {
		t.Fatalf("%v; -update writes a missing golden file", err)
	}
	return string(text)
}
