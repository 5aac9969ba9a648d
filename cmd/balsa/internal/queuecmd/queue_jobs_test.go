package queuecmd_test

import (
	"strings"
	"testing"

	"balsa/cmd/balsa/internal/clitest"
)

func TestQueueLimitAndCancel(t *testing.T) {
	t.Parallel()
	s := &clitest.Transcript{Kafka: clitest.NewBalsa(t)}
	s.Run("", "queue", "create", "jobs", "-p", "1", "--fair", "--per-key", "5", "--rate", "100/m", "--unique")
	s.Run("", "queue", "create", "bad", "--rate", "100")
	s.Run("", "queue", "create", "bad", "--unique", "--window", "1m")
	s.Run("", "queue", "limit", "jobs", "--key", "a\nb", "--per-key", "0")
	s.Run("", "queue", "limit", "jobs", "--key", "acme", "--rate", "none")
	s.Run("", "queue", "limit", "jobs", "--key", "a\nb", "--reset")
	s.Run("", "queue", "limit", "jobs", "-o", "json")
	s.Run("", "queue", "limit", "jobs", "--key", "", "--per-key", "1")
	s.Run("", "queue", "limit", "jobs", "--key", "acme ", "--per-key", "0")
	s.Run("", "queue", "limit", "jobs", "--per-key", "many")
	s.Run("", "queue", "limit", "jobs", "--group", "nobody", "--per-key", "1")
	s.Run("", "queue", "limit", "jbos")
	s.Run("", "queue", "send", "jobs", "--ids", "one", "two", "three")
	s.Run("", "queue", "send", "jobs", "--delay", "365d", "four")
	s.Run("", "queue", "receive", "jobs", "--format", `%v\n`)
	s.Run("", "queue", "cancel", "jobs/0@3", "jobs/0@3")
	s.Run("jobs/0@0  one\njobs/0@1  two\njobs/0@3\n", "queue", "cancel", "-")
	s.Run("", "queue", "cancel", "jobs/0@2", "jobs/0@9", "-o", "json")
	s.Run("", "queue", "cancel", "17")
	s.Run("", "queue", "cancel", "5f0c1b1e-7a43-8c11-9d27-0b6f3c1e2a90")
	s.Run("", "queue", "cancel", "5f0c1b1e-7a43-8c11-9d27-0b6f3c1e2a90", "--queue", "jobs")
	clitest.Golden(t, "queue-jobs", s.Text.String())
	if _, stderr, _ := s.Balsa(
		"", "queue", "limit", "jobs", "--key", "\xff", "--per-key", "0",
	); !strings.Contains(
		stderr, "is not UTF-8",
	) {
		t.Errorf("a binary key got %q", stderr)
	}
}

// The id of a repeated message is that of its original, also in the middle of a batch.
func TestIDsOfRepeatedMessages(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must("", "queue", "create", "jobs", "-p", "1", "--unique", "--deduplicate", "content")
	k.Must("", "queue", "send", "jobs", "a", "b", "c")
	if got, want := k.Must(
		"a\nb\n", "queue", "send", "jobs", "--ids", "c", "-",
	), "jobs/0@2  c\njobs/0@0  a\njobs/0@1  b\n"; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	k.Must(k.Must("", "queue", "peek", "jobs", "--ids"), "queue", "cancel", "-")
	if left := k.Must("", "queue", "peek", "jobs"); left != "" {
		t.Errorf("these were not cancelled:\n%s", left)
	}
}

// A group does not keep the id of a message that its filter refuses, however far behind its workers are.
func TestUniqueWithAFilter(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must("", "queue", "create", "jobs", "-p", "1", "--unique")
	k.Must("", "queue", "create", "jobs", "--if-not-exists", "--group", "idle", "--pattern", "wanted")
	send := func(key, value string) {
		k.Must("", "queue", "send", "jobs", "--key", key, "--deduplication-id", key, value)
	}
	for _, round := range []struct{ value, want string }{{"1", "wanted 1\nother 1\n"}, {"2", "other 2\n"}} {
		send("wanted", round.value)
		send("other", round.value)
		send("other", "repeated")
		if got := k.Must(
			"", "queue", "receive", "jobs", "--max", "9", "--ack", "--wait", "2s", "--format", `%k %v\n`,
		); got != round.want {
			t.Errorf("got %q, want %q", got, round.want)
		}
	}
}
