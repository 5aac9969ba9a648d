package commands

import (
	"strings"
	"testing"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/protocol"
)

func TestLongValues(t *testing.T) {
	t.Parallel()
	k, long := clitest.NewBalsa(t), strings.Repeat("x", protocol.MaxString+1)
	k.Must("", "queue", "create", "jobs", "--deduplicate", "id")
	for line, want := range map[string]string{
		"queue send LONG m":                     "<name> has 32768 bytes",
		"queue receive jobs --group LONG":       "--group has 32768 bytes",
		"queue create a --group b --group LONG": "--group has 32768 bytes",
		"queue create a --dead-letters=LONG":    "--dead-letters has 32768 bytes",
		"queue limit jobs --key LONG --per-key 1": "--key has 32768 bytes, " +
			"and the key of an override can have at most 1024",
		"group describe LONG":              "has 32768 bytes",
		"topic alter jobs --config LONG=1": "--config has 327",
	} {
		k.Try("", strings.Fields(strings.ReplaceAll(line, "LONG", long))...).Exits(cli.ExitUsage, want)
	}
	if _, stderr, _ := k.Balsa("", "queue", "send", long[1:], "m"); strings.Contains(stderr, "Kafka's protocol") {
		t.Errorf("a name at the limit: %.300q", stderr)
	}
	k.Must("", "queue", "limit", "jobs", "--key", long[:1024], "--per-key", "1")
	k.Must("", "queue", "send", "jobs", "--key", long, "--header", long+"="+long, "--deduplication-id", long, long)
	if got := k.Must("", "queue", "receive", "jobs", "--format", "%k %v"); got != long+" "+long {
		t.Errorf("received %d bytes, want the long key and the long message", len(got))
	}
}
