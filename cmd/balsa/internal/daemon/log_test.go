package daemon

import (
	"bytes"
	"errors"
	"strings"
	"testing"
)

// Long names from clients are cut in the log, also in errors that contain them.
func TestLongValuesInLog(t *testing.T) {
	for _, format := range []string{"text", "json"} {
		var out bytes.Buffer
		logger := NewLogger(&out, "info", format)
		long := strings.Repeat("é", 20_000)
		logger.Info("said", "name", long, "err", errors.New(long), "short", "whole", "number", 7)
		if line := out.String(); len(line) > 3*maxLogged || !strings.Contains(line, "whole") || strings.Contains(line, "\ufffd") {
			t.Errorf("%s: a line of %d bytes: %.100s", format, len(line), line)
		}
	}
}
