package main

import (
	"strings"
	"testing"
)

func TestWrongHeadersAreNotSent(t *testing.T) {
	t.Parallel()
	s := &transcript{kafka: newBalsa(t)}
	s.run("", "queue", "create", "jobs", "-p", "1")
	s.run("", "queue", "send", "jobs", "-H", "balsa.delay.ms=24h", "a")
	s.run("", "queue", "send", "jobs", "-H", "balsa.delay=5000", "a")
	s.run("", "queue", "send", "jobs", "-H", "balsa.priority=low", "--priority", "high", "a")
	s.run("a\n", "produce", "jobs", "-H", "balsa.deliver.at=1800000000")
	s.run("", "schedule", "create", "s", "--queue", "jobs", "--cron", "@daily", "--header", "balsa.delay.ms=1h", "a")
	golden(t, "queue-headers", s.text.String())
}

// A redrive leaves out a priority that the queue would refuse.
func TestRedriveOfAnInvalidPriority(t *testing.T) {
	t.Parallel()
	k := newBalsa(t)
	k.must("", "queue", "create", "jobs", "-p", "1")
	k.must("", "topic", "alter", "jobs", "--config", "queue.invalid.headers=ignore")
	k.must(`{"value":"a","headers":{"balsa.priority":"urgent"}}`+"\n", "produce", "jobs", "-i", "json")
	k.must("", "topic", "alter", "jobs", "--config", "queue.invalid.headers=refuse")
	k.must("", "queue", "nack", "--reject", k.must("", "queue", "receive", "jobs", "--format", "%r"))
	k.must("", "queue", "nack", k.must("", "queue", "receive", "jobs.dead", "--wait", "20s", "--format", "%r"))
	k.must("", "queue", "redrive", "jobs")
	if got := k.must("", "queue", "receive", "jobs", "--format", "%v"); got != "a" {
		t.Errorf("got %q", got)
	}
}

func TestLimitOfAWholeQueue(t *testing.T) {
	t.Parallel()
	k := newBalsa(t)
	k.must("", "queue", "create", "api", "-p", "4", "--rate", "1/1h")
	for range 3 {
		k.must("", "queue", "send", "api", "a", "b", "c")
	}
	if got := k.must("", "queue", "peek", "api", "--ids"); strings.Count(got, "api/0@") != 9 {
		t.Errorf("the messages without a key are spread:\n%s", got)
	}
}

func TestLongerPeriodOfARateIsNoted(t *testing.T) {
	t.Parallel()
	k := newBalsa(t)
	k.says("", "queue create api --rate 1/1s", "!period")
	k.says("", "queue limit api --rate 5/1m", "queue api: the rate has a longer period")
	k.says("", "queue limit api --rate 1/1m", "!period")
	k.says("", "queue limit api --key a --rate 1/1s", "!period")
	k.says("", "queue limit api --key a --reset", "longer period")
	k.says("", "queue create api --if-not-exists --rate 1/1h", "longer period")
}

func TestHeldMessagesWithoutAKeyNameTheirPartition(t *testing.T) {
	t.Parallel()
	k := newBalsa(t)
	k.must("", "queue", "create", "api", "-p", "2", "--per-key", "0")
	k.must("x\n", "produce", "api", "-p", "1")
	k.says("", "queue stats api", "without a key: 1 message waits: the key is paused (partition 1)")
}

func TestMisplacedMessagesAreReported(t *testing.T) {
	t.Parallel()
	k := newBalsa(t)
	k.must("", "queue", "create", "sync", "-p", "2", "--per-key", "1", "--unique")
	k.must("", "queue", "send", "sync", "-K", ":", "a:1", "d:2")
	k.must("", "queue", "send", "sync", "--deduplication-id", "a", "3")
	k.must("", "queue", "send", "sync", "4")
	if _, stderr, _ := k.balsa("", "queue", "stats", "sync"); strings.Contains(stderr, " came ") {
		t.Errorf("balsa's own messages are reported: %s", stderr)
	}
	k.must("x\n", "produce", "sync", "--partition", "1", "--key", "a")
	k.must("x\n", "produce", "sync", "--partition", "1", "-H", "balsa.deduplication.id=a")
	k.must("x\n", "produce", "sync", "--partition", "1")
	_, stats, _ := k.balsa("", "queue", "stats", "sync")
	doctor, _, _ := k.balsa("", "doctor")
	for _, want := range []string{"partitioner=murmur2_random", "id as the key", "outside partition 0"} {
		if !strings.Contains(stats, want) || !strings.Contains(doctor, want) {
			t.Errorf("%q is missing from\n%s\nor from\n%s", want, stats, doctor)
		}
	}
	if _, stderr, _ := k.balsa("", "topic", "alter", "sync", "--partitions", "3"); !strings.Contains(stderr, "keys and ids move") {
		t.Errorf("adding partitions said %q", stderr)
	}
}
