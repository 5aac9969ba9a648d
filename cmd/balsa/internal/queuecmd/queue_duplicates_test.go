package queuecmd_test

import (
	"strings"
	"testing"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
)

func TestDuplicateIsNotCalledSent(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must("", "queue", "create", "jobs", "-p", "1", "--unique", "--deduplicate", "content")
	const send = "queue send jobs --deduplication-id a "
	k.Says("", send+"--delay 1y x", "sent 1 message to jobs, due after 365 days", "!not stored", "!warning")
	k.Says("", send+"--delay 2s x", "not stored: jobs/0@0 has this id\n", "!sent", "!due")
	k.Says("", send+"-q x", "not stored: jobs/0@0")
	k.Says("", send+"-q --ids x", "jobs/0@0  x\n", "not stored: jobs/0@0")
	k.Says("", send+"-o json x", `"records": 0`, `"duplicates": 1`, `"first_offset": 0`)
	k.Says("b\nc\nb\nb\n", "queue send jobs", "sent 2 messages", "not stored: 2 duplicates")
	k.Says("b\nd\n", "produce jobs", "produced 1 record ", "not stored: 1 duplicate ")
	k.Says("b\n", "produce jobs -p 0", "counts them as produced")

	k.Must("", "queue", "create", "once", "-p", "1", "--deduplicate", "content")
	k.Must("a\nb\nc\n", "queue", "send", "once")
	k.Says("d\nb\n", "queue send once -o json", `"first_offset": 3,`, `"last_offset": 3,`, `"records": 1`)
	for _, command := range []string{"queue send once -o json", "produce once -o json"} {
		k.Says("c\n", command, `"first_offset": 2,`, `"last_offset": 2,`, `"duplicates": 1`, `!"records": 1`)
		k.Says("d\nb\nc\n", command, `"first_offset": 1,`, `"last_offset": 3,`, `"duplicates": 3`)
	}
	k.Says("b\ne\n", "queue send once -o json", `!"first_offset": 1,`, `"records": 1`)
}

func TestPointlessFlagsOfSend(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must("", "queue", "create", "plain")
	k.Must("", "queue", "create", "fan", "--ordered", "-g", "a", "-g", "b")
	k.Says("", "queue send plain --priority high --deduplication-id a x", "sent 1", "id has no effect", "!priority")
	k.Says("", "queue send fan --priority high x", "no effect for group a", "no effect for group b", "!deduplication")
}

// reject lets the next message of a group die, and waits until the queue has so many dead letters.
func reject(k *clitest.Kafka, name, group string, letters int) {
	k.Helper()
	receipt := k.Must("", "queue", "receive", name, "-g", group, "--format", "%r")
	k.Must("", "queue", "nack", "--reject", strings.TrimSpace(receipt))
	for strings.Count(k.Must("", "queue", "peek", name+".dead", "--ids"), ".dead/") < letters ||
		strings.Contains(k.Must("", "queue", "peek", name, "-g", group, "--ids"), name+"/") {
		if k.Context().Err() != nil {
			k.Fatal("no dead letter")
		}
	}
}

func TestRedriveKeepsUniqueness(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must("", "queue", "create", "jobs", "-p", "1", "--unique")
	for i := range 3 {
		k.Says("", "queue send jobs --deduplication-id a x", "sent 1")
		reject(k, "jobs", "jobs", i+1)
	}
	k.Says("", "queue redrive jobs --plan", "3 dead letters would be moved", "queue jobs is unique")
	k.Says("", "queue redrive jobs", "moved 1 dead letter ", "2 duplicates deleted")
	k.Says("", "queue send jobs --deduplication-id a x", "not stored")

	// The twin is the message that died. Group b still needs it, and group a must get it again.
	k.Must("", "queue", "create", "fan", "-p", "1", "--unique", "-g", "a", "-g", "b")
	k.Must("", "queue", "send", "fan", "--deduplication-id", "a", "job")
	reject(k, "fan", "a", 1)
	k.Says("", "queue redrive fan --all-groups", "moved 0", "1 dead letter left", "!duplicate")
	k.Says("", "queue redrive fan", "moved 1", "!left")
	k.Says("", "queue receive fan -g a --ack", "job")

	k.Must("", "queue", "create", "content", "-p", "1", "--unique", "--deduplicate", "content")
	k.Must("", "queue", "send", "content", "x")
	reject(k, "content", "content", 1)
	k.Must("", "queue", "send", "content", "x")
	k.Says("", "queue redrive content", "moved 0", "1 duplicate deleted")

	k.Must("", "queue", "create", "window", "-p", "1", "--deduplicate", "id")
	k.Must("", "queue", "send", "window", "--deduplication-id", "a", "x")
	reject(k, "window", "window", 1)
	k.Says("", "queue redrive window --plan", "1 dead letter would be moved", "!unique")
	k.Says("", "queue redrive window", "moved 1", "!duplicate")
}

func TestInputsThatMislead(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must("", "queue", "create", "jobs")
	for _, line := range []string{"send jobs x --delay 6M", "create jobs --ttl 6M", "limit jobs --rate 5/M"} {
		k.Try("", strings.Fields("queue "+line)...).Exits(cli.ExitUsage, "could be minutes or months")
	}
	for _, six := range []string{"6m", "PT6M", "6MIN", "6MS"} {
		k.Says("", "queue send jobs 6M --delay "+six, "!warning", "sent 1")
	}
	k.Says("a\rb\r", "queue send jobs", "carriage return alone")
	k.Says("a\rb\r\nc\r\n", "queue send jobs", "!warning")
	k.Says(strings.Repeat("a\r", 99), "produce jobs --max-record 9", "carriage return alone")
	k.Says("{\"value\":1}\r{\"value\":2}", "produce jobs -i json", "carriage return alone")
	k.Says("[\n{\"value\":1}\n]\n", "produce jobs -i json", "begins a JSON array")
	k.Says("", "queue purge jobs --yes", "messages deleted")
}

func TestDelayedMessageNeedsNoWorker(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must("", "queue", "create", "jobs", "-p", "1")
	k.Must("", "queue", "send", "jobs", "--delay", "1h", "later")
	k.Says("", "doctor", "!start their workers")
	k.Says("", "queue stats jobs -o json", `"oldest_seconds": -1`)
	k.Must("", "queue", "send", "jobs", "one", "two")
	k.Says("", "doctor", "start their workers", "jobs (2)")
	k.Says("", "queue stats jobs -o json", `!"oldest_seconds": -1`)
	k.Must("", "queue", "receive", "jobs")
	k.Says("", "doctor", "!start their workers")
}
