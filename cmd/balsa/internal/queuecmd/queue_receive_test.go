package queuecmd_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/protocol/queue"
)

// fullDisk is an output that fails.
type fullDisk struct{}

func (fullDisk) Write([]byte) (int, error) { return 0, errors.New("no space left on device") }

// `queue ack -` reads the table that `queue receive` prints, even with very long lines.
func TestQueueAckTable(t *testing.T) {
	k := clitest.NewQueues(t)
	k.Must("", "queue", "create", "jobs", "-p", "1", "-r", "1")
	k.Must("", "queue", "send", "jobs", strings.Repeat("long", 50_000), "short")
	table := k.Must("", "queue", "receive", "jobs", "--max", "2")
	_, stderr, code := k.Balsa(table+table, "queue", "ack", "-")
	if code != cli.ExitOK || stderr != "acknowledged 2 messages\n" {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

// If the output fails, the messages are not acknowledged, and the exit code reports the failure.
func TestQueueOutputIsLost(t *testing.T) {
	k := clitest.NewQueues(t)
	k.Must("", "queue", "create", "jobs", "-p", "1", "-r", "1", "--dead-letters")
	k.Must("", "queue", "send", "jobs", "one", "two", "three")
	k.Produce(letter(3, "jobs", "rejected", "", "four"))
	for _, args := range []string{
		"receive jobs --ack", "receive jobs --ack -o json", "receive jobs --ack -f %v", "peek jobs", "peek jobs -o json", "dead-letters jobs",
		"dead-letters jobs -o json", "redrive jobs --plan",
	} {
		stderr, code := k.With(t.Context(), cli.Streams{Out: fullDisk{}}, strings.Fields("queue "+args)...)
		if code != cli.ExitFailed || stderr != "balsa: error: write output: no space left on device\n" {
			t.Errorf("%s: exit code %d: %s", args, code, stderr)
		}
	}
	var stats []queue.Stats
	if clitest.Decode(t, k.Must("", "queue", "stats", "jobs", "-o", "json"), &stats); stats[0].Partitions[0].Lag != 3 {
		t.Errorf("stats %+v", stats)
	}
}

// A topic that has records delivers none to a new group, unless it is a queue. The message says why.
func TestReceiveFromOrdinaryTopic(t *testing.T) {
	k := clitest.NewQueues(t, kfake.SeedTopics(1, "log"))
	k.Must("old\n", "produce", "log")
	k.Try("", "queue", "receive", "log", "--wait", "10ms").Exits(cli.ExitNothing, "topic log is not a queue")
	k.Must("", "queue", "create", "jobs", "-p", "1", "-r", "1")
	_, stderr, code := k.Balsa("", "queue", "receive", "jobs", "--wait", "10ms")
	if code != cli.ExitNothing || strings.Contains(stderr, "not a queue") {
		t.Errorf("exit code %d, %s", code, stderr)
	}
}
