package queuecmd_test

import (
	"strings"
	"testing"

	"balsa/cmd/balsa/internal/clitest"
)

// A job may end with 126 or 127 for one message. That is a failure like any other.
func TestQueueExecGoesOnAfterStatus127(t *testing.T) {
	k := clitest.NewQueues(t)
	k.Must("", "queue", "create", "jobs", "-p", "1", "-r", "1")
	k.Must("nosuch-program\n/dev/null\ntrue\n", "queue", "send", "jobs")
	// kfake ignores the delay of a retry, and so the first message comes five times, then the second.
	_, stderr, _ := k.Balsa("", "queue", "receive", "jobs", "--exec", "sh", "--max", "11")
	if !strings.HasSuffix(stderr, "handled 11 messages, 10 failed\n") {
		t.Error(stderr)
	}
}

// The shell finds this command, but the command finds its program for no message.
func TestQueueExecStopsIfNoJobRuns(t *testing.T) {
	k := clitest.NewQueues(t)
	k.Must("", "queue", "create", "jobs", "-p", "1", "-r", "1")
	k.Must(strings.Repeat("job\n", 30), "queue", "send", "jobs")
	_, stderr, _ := k.Balsa(
		"", "queue", "receive", "jobs", "--exec", "cd . && nosuch-program", "--max", "100", "--parallel", "4",
	)
	if !strings.Contains(stderr, "messages in a row") || strings.Contains(stderr, "handled 100") {
		t.Error(stderr)
	}
}
