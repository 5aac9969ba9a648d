// Package testenv runs transcripts, compares golden files, and is the only way to leave out a test.
// With CI=true a test whose tool is missing fails, and every other skip is noted for the summary of
// .ci/run. It also makes certificates for tests.
package testenv

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"testing"
)

// Strict says whether every check must be able to run.
func Strict() bool { return os.Getenv("CI") == "true" }

// Tool returns the path of a program. Without one it calls Missing.
func Tool(t testing.TB, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		Missing(t, name+" is not installed")
	}
	return path
}

// Missing ends a test that this machine cannot run. The test fails if Strict, or else is skipped.
func Missing(t testing.TB, reason string) {
	t.Helper()
	if Strict() {
		t.Fatalf("cannot run: %s", reason)
	}
	Skip(t, reason)
}

// Skip skips a test that does not apply to this run. It adds a line to the file that SKIPPED_TESTS
// names, because `go test` shows a skip only with -v.
func Skip(t testing.TB, reason string) {
	t.Helper()
	if path := os.Getenv("SKIPPED_TESTS"); path != "" {
		if err := appendLine(path, t.Name()+": "+reason); err != nil {
			t.Fatalf("note the skip: %v", err)
		}
	}
	t.Skip(reason)
}

func appendLine(path, line string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600) //nolint:forbidigo // only tests call it
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, line)
	return errors.Join(err, f.Close())
}
