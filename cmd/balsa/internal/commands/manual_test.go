package commands

import (
	"strings"
	"testing"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
)

// The manual has every command, and each flag that most commands share only once.
func TestManual(t *testing.T) {
	t.Parallel()
	page, stderr, code := clitest.Balsa(t, "", "help", "--man")
	if code != cli.ExitOK || stderr != "" || !strings.HasPrefix(page, ".TH BALSA 1 ") {
		t.Fatalf("exit code %d, %s%s", code, stderr, page)
	}
	for text, want := range map[string]int{
		".SS balsa topic create <name>":        1,
		`.SS balsa queue dead\-letters <name>`: 1,
		`.B \-b, \-\-brokers=HOST:PORT`:        1,
		`.B \-\-delete\-config=NAME,...`:       1,
		".SS balsa complete ":                  0, // hidden
	} {
		if got := strings.Count(page, text); got != want {
			t.Errorf("%q: %d times, want %d", text, got, want)
		}
	}
}
