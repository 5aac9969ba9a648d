package queuecmd_test

import (
	"strings"
	"testing"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
)

func TestQueuePause(t *testing.T) {
	t.Parallel()
	s := &clitest.Transcript{Kafka: clitest.NewBalsa(t)}
	s.Run("", "queue", "create", "pay", "-p", "1", "--per-key", "2", "--ttl", "7d")
	s.Run("", "queue", "limit", "pay", "--key", "big", "--per-key", "10")
	s.Run("", "queue", "pause", "pay")
	s.Run("", "queue", "pause", "pay", "-o", "json")
	s.Run("", "queue", "send", "pay", "-K", ":", "big:1")
	s.Run("", "queue", "create", "pay", "--if-not-exists", "--per-key", "2")
	s.Run("", "queue", "receive", "pay", "--wait", "100ms")
	s.Run("", "queue", "list")
	s.Run("", "queue", "limit", "pay")
	if _, stderr, _ := s.Balsa("", "queue", "stats", "pay"); !strings.Contains(stderr, "queue pay is paused") {
		t.Errorf("stats said %q", stderr)
	}
	if stdout, _, _ := s.Balsa("", "doctor"); !strings.Contains(stdout, "queue pay is paused") {
		t.Errorf("doctor said %q", stdout)
	}
	s.Run("", "queue", "resume", "pay")
	s.Run("", "queue", "resume", "pay")
	s.Run("", "queue", "receive", "pay", "--format", `%v\n`, "--ack")
	s.Run("", "queue", "limit", "pay", "--per-key", "0")
	s.Run("", "queue", "create", "pay", "--if-not-exists", "--per-key", "2")
	s.Run("", "queue", "pause", "pay.dead")
	s.Run("", "queue", "redrive", "pay")
	s.Run("", "queue", "pause", "pay", "--group", "")
	s.Run("", "queue", "pause", "pya")
	clitest.Golden(t, "queue-pause", s.Text.String())
}

// A group that reads two queues is paused in one of them. A deleted queue leaves no pause behind.
func TestPauseOfOneQueueOfAGroup(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	create := func(name string) {
		k.Must("", "queue", "create", name, "-p", "1", "--group", "shared", "--group", name, "--no-dead-letters")
		k.Must("", "queue", "send", name, "to "+name)
	}
	receive := func(name, group string) string {
		stdout, _, _ := k.Balsa("", "queue", "receive", name, "--group", group, "--format", "%v", "--wait", "300ms")
		return stdout
	}
	create("a")
	create("b")
	k.Must("", "queue", "pause", "a")
	k.Must("", "queue", "resume", "b")
	if got := receive("a", "shared") + receive("a", "a"); got != "" {
		t.Errorf("the paused queue delivered %q", got)
	}
	if got := k.Must("", "queue", "receive", "b", "--group", "shared", "--format", "%v"); got != "to b" {
		t.Errorf("the other queue delivered %q", got)
	}
	k.Must("", "queue", "delete", "a", "--yes")
	create("a")
	if _, stderr, _ := k.Balsa("", "queue", "list"); strings.Contains(stderr, "paused") {
		t.Errorf("the new queue has the old pause: %s", stderr)
	}
}

// To resume a topic does not end the pause of a queue that subscribes to it.
func TestResumeKeepsThePauseOfASubscriber(t *testing.T) {
	t.Parallel()
	k := clitest.NewBalsa(t)
	k.Must("", "queue", "create", "a", "-p", "1", "--no-dead-letters")
	k.Must("", "queue", "create", "b", "-p", "1", "--no-dead-letters")
	k.Must("", "queue", "subscribe", "b", "--to", "a")
	k.Must("", "queue", "pause", "b")
	k.Try("", "queue", "resume", "a").Exits(cli.ExitFailed, "still paused")
}
