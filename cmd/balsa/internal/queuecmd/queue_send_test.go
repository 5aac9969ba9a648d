package queuecmd_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
)

// Sending to a mistyped name must not create a topic, because nobody would receive its messages.
func TestQueueSendMakesNoTopic(t *testing.T) {
	k := clitest.NewQueues(t, kfake.AllowAutoTopicCreation())
	k.Try("", "queue", "send", "jbos", "x").Exits(cli.ExitFailed, "queue jbos does not exist")
	if topics := k.Must("", "topic", "list"); strings.Contains(topics, "jbos") {
		t.Errorf("topics:\n%s", topics)
	}
	k.Must("x\n", "produce", "made")
	if topics := k.Must("", "topic", "list"); !strings.Contains(topics, "made") {
		t.Errorf("topics:\n%s", topics)
	}
}

func TestQueueSendReadsStandardInputForDash(t *testing.T) {
	k := clitest.NewQueues(t, kfake.SeedTopics(1, "jobs"))
	k.Must("two\nthree\n", "queue", "send", "jobs", "one", "-", "four")
	if got := k.Must("", "consume", "jobs", "--exit"); got != "one\ntwo\nthree\nfour\n" {
		t.Errorf("sent %q", got)
	}
}
