package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"balsa/cmd/balsa/internal/cli"
)

// Sending to a mistyped name must not create a topic, because nobody would receive its messages.
func TestQueueSendMakesNoTopic(t *testing.T) {
	k := newQueues(t, kfake.AllowAutoTopicCreation())
	k.try("", "queue", "send", "jbos", "x").exits(cli.ExitFailed, "queue jbos does not exist")
	if topics := k.must("", "topic", "list"); strings.Contains(topics, "jbos") {
		t.Errorf("topics:\n%s", topics)
	}
	k.must("x\n", "produce", "made")
	if topics := k.must("", "topic", "list"); !strings.Contains(topics, "made") {
		t.Errorf("topics:\n%s", topics)
	}
}

func TestQueueSendReadsStandardInputForDash(t *testing.T) {
	k := newQueues(t, kfake.SeedTopics(1, "jobs"))
	k.must("two\nthree\n", "queue", "send", "jobs", "one", "-", "four")
	if got := k.must("", "consume", "jobs", "--exit"); got != "one\ntwo\nthree\nfour\n" {
		t.Errorf("sent %q", got)
	}
}
