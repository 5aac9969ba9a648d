package queuecmd_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
)

func TestDescribeQueueAndSchedule(t *testing.T) {
	t.Parallel()
	s := &clitest.Transcript{Kafka: clitest.NewBalsa(t)}
	for _, command := range []string{
		"queue create jobs -p 2 --visibility 90s --fair --rate 100/m --ttl 7d --unique",
		`queue create jobs --if-not-exists -g audit --ordered --no-dead-letters --filter {"kind":["a"]}`,
		"queue pause jobs -g audit", "queue limit jobs -g jobs --key acme --per-key 1",
		"topic alter jobs --config max.message.bytes=2000000",
		"topic create events", "queue subscribe jobs --to events",
		"schedule create yearly --cron @yearly --timezone Asia/Tokyo --queue jobs --key k --priority high build",
	} {
		s.Must("", strings.Fields(command)...)
	}
	s.Commands("queue describe jobs", "queue describe jbos", "queue describe events",
		"schedule describe yearly", "schedule describe early")
	clitest.Golden(t, "queue-describe", clitest.Varying.ReplaceAllString(s.Text.String(), "…"))
}

func TestFindAndCancel(t *testing.T) {
	t.Parallel()
	s := &clitest.Transcript{Kafka: clitest.NewBalsa(t)}
	s.Must("", "queue", "create", "mail", "-p", "1", "-g", "mail", "-g", "audit", "--unique", "--visibility", "1h")
	s.Must("", "queue", "send", "mail", "--key", "user-1", "failed", "held")
	s.Must("", "queue", "send", "mail", "--key", "user-17", "--delay", "30d", "--deduplication-id", "plan", "reminder")
	s.Must("", "queue", "send", "mail", "--key", "user-17", "--priority", "low", "news")
	receipt := s.Must("", "queue", "receive", "mail", "--format", "%r")
	s.Must("", "queue", "nack", receipt, "--delay", "1h", "--reason", "no\x1b[2J such\nhost")
	s.Must("", "queue", "receive", "mail")
	s.Must("", "topic", "create", "copy", "-p", "1")
	s.Must(s.Must("", "queue", "peek", "mail", "-o", "json"), "produce", "copy", "--input", "json")
	s.Commands(
		"queue peek mail", "queue peek mail --state delayed --max 1 -o json", "queue peek mail --state dead",
		"queue peek mail --key user-1 -g audit --ids", "queue peek mail --id plan", "queue peek mail --id mail/0@3",
		"queue peek mail --key=", "queue cancel --queue mail --key=", "queue cancel --key user-1",
		"queue cancel --queue mail --deduplication-id plan", "queue cancel --queue mail --deduplication-id plan",
		"queue cancel --queue mail --key user-1", "queue peek mail -g audit",
	)
	s.Commands(
		"queue create fan -p 1 -g a -g b", "queue subscribe mail --to fan", "queue send fan --key k one",
		"queue peek fan", "queue peek fan --state waiting", "queue cancel --queue mail --key k",
		"queue cancel --queue fan --deduplication-id fan/0@0",
	)
	clitest.Golden(t, "queue-find", clitest.Varying.ReplaceAllString(s.Text.String(), "…"))
}

// Brokers that tell no states give "unknown", and never an empty list.
func TestPeekWithoutStates(t *testing.T) {
	k := clitest.NewQueues(t)
	k.Must("", "queue", "create", "jobs", "-p", "1", "-r", "1")
	k.Produce(&kgo.Record{Topic: "jobs", Key: []byte("a")}, &kgo.Record{Topic: "jobs", Key: []byte("b")})
	if got := k.Must("", "queue", "peek", "jobs", "--key", "b"); strings.Count(got, "unknown") != 1 {
		t.Errorf("by key: %s", got)
	}
	k.Try("", "queue", "peek", "jobs", "--state", "waiting").Exits(cli.ExitFailed, "does not tell the states")
}
