package delivery

import (
	"log/slog"
	"strings"
	"testing"
)

// Earlier releases stored any value.
func TestStoredInvalidDelay(t *testing.T) {
	f := newFixture(t)
	var logged strings.Builder
	f.engine.Logger, f.engine.IsQueue = slog.New(slog.NewTextHandler(&logged, nil)), func() bool { return true }
	delayed := func(value string) { f.write(nil, withHeader(message("", "v"), DelayHeader, value)) }
	delayed("24h")
	delayed("86400000.0")
	delayed("soon")
	f.want("without a valid delay", f.acquire("m", 9), "0/1", "2/1")
	if n := strings.Count(logged.String(), "invalid delay"); n != 1 {
		t.Errorf("logged %q", logged.String())
	}
}
