package queuecmd_test

import (
	"strings"
	"testing"

	"balsa/cmd/balsa/internal/clitest"
)

func TestWrongHeadersAreNotSent(t *testing.T) {
	t.Parallel()
	s := &clitest.Transcript{Kafka: clitest.NewBalsa(t)}
	s.Run("", "queue", "create", "jobs", "-p", "1")
	s.Run("", "queue", "send", "jobs", "-H", "balsa.delay.ms=24h", "a")
	s.Run("", "queue", "send", "jobs", "-H", "balsa.delay=5000", "a")
	s.Run("", "queue", "send", "jobs", "-H", "balsa.priority=low", "--priority", "high", "a")
	s.Run("a\n", "produce", "jobs", "-H", "balsa.deliver.at=1800000000")
	s.Run("", "schedule", "create", "s", "--queue", "jobs", "--cron", "@daily", "--header", "balsa.delay.ms=1h", "a")
	clitest.Golden(t, "queue-headers", s.Text.String())
}

// A redrive leaves out a priority that the queue would refuse.
func TestRedriveOfAnInvalidPriority(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must("", "queue", "create", "jobs", "-p", "1")
	k.Must("", "topic", "alter", "jobs", "--config", "queue.invalid.headers=ignore")
	k.Must(`{"value":"a","headers":{"balsa.priority":"urgent"}}`+"\n", "produce", "jobs", "-i", "json")
	k.Must("", "topic", "alter", "jobs", "--config", "queue.invalid.headers=refuse")
	k.Must("", "queue", "nack", "--reject", k.Must("", "queue", "receive", "jobs", "--format", "%r"))
	k.Must("", "queue", "nack", k.Must("", "queue", "receive", "jobs.dead", "--wait", "20s", "--format", "%r"))
	k.Must("", "queue", "redrive", "jobs")
	if got := k.Must("", "queue", "receive", "jobs", "--format", "%v"); got != "a" {
		t.Errorf("got %q", got)
	}
}

func TestLimitOfAWholeQueue(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must("", "queue", "create", "api", "-p", "4", "--rate", "1/1h")
	for range 3 {
		k.Must("", "queue", "send", "api", "a", "b", "c")
	}
	if got := k.Must("", "queue", "peek", "api", "--ids"); strings.Count(got, "api/0@") != 9 {
		t.Errorf("the messages without a key are spread:\n%s", got)
	}
}

func TestLongerPeriodOfARateIsNoted(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Says("", "queue create api --rate 1/1s", "!period")
	k.Says("", "queue limit api --rate 5/1m", "queue api: the rate has a longer period")
	k.Says("", "queue limit api --rate 1/1m", "!period")
	k.Says("", "queue limit api --key a --rate 1/1s", "!period")
	k.Says("", "queue limit api --key a --reset", "longer period")
	k.Says("", "queue create api --if-not-exists --rate 1/1h", "longer period")
}

func TestHeldMessagesWithoutAKeyNameTheirPartition(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must("", "queue", "create", "api", "-p", "2", "--per-key", "0")
	k.Must("x\n", "produce", "api", "-p", "1")
	k.Says("", "queue stats api", "without a key: 1 message waits: the key is paused (partition 1)")
}

func TestMisplacedMessagesAreReported(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must("", "queue", "create", "sync", "-p", "2", "--per-key", "1", "--unique")
	k.Must("", "queue", "send", "sync", "-K", ":", "a:1", "d:2")
	k.Must("", "queue", "send", "sync", "--deduplication-id", "a", "3")
	k.Must("", "queue", "send", "sync", "4")
	if _, stderr, _ := k.Balsa("", "queue", "stats", "sync"); strings.Contains(stderr, " came ") {
		t.Errorf("balsa's own messages are reported: %s", stderr)
	}
	k.Must("x\n", "produce", "sync", "--partition", "1", "--key", "a")
	k.Must("x\n", "produce", "sync", "--partition", "1", "-H", "balsa.deduplication.id=a")
	k.Must("x\n", "produce", "sync", "--partition", "1")
	_, stats, _ := k.Balsa("", "queue", "stats", "sync")
	doctor, _, _ := k.Balsa("", "doctor")
	for _, want := range []string{"partitioner=murmur2_random", "id as the key", "outside partition 0"} {
		if !strings.Contains(stats, want) || !strings.Contains(doctor, want) {
			t.Errorf("%q is missing from\n%s\nor from\n%s", want, stats, doctor)
		}
	}
	if _, stderr, _ := k.Balsa(
		"", "topic", "alter", "sync", "--partitions", "3",
	); !strings.Contains(
		stderr, "keys and ids move",
	) {
		t.Errorf("adding partitions said %q", stderr)
	}
}
