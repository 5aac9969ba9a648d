package queueing

import (
	"strings"
	"testing"
)

func TestWorkerError(t *testing.T) {
	full := strings.Repeat("ä", maxWorkerError/2)
	for text, want := range map[string]string{
		" no disk\r\n": "no disk", "caf\xe9": "caf?", full: full, full + "x": full[:maxWorkerError-4] + "…",
	} {
		if got := WorkerError(text); got != want || WorkerError(got) != got {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}
