package main

import (
	"strings"
	"testing"

	"balsa/cmd/balsa/internal/cli"
)

func TestQueuePause(t *testing.T) {
	t.Parallel()
	s := &transcript{kafka: newBalsa(t)}
	s.run("", "queue", "create", "pay", "-p", "1", "--per-key", "2", "--ttl", "7d")
	s.run("", "queue", "limit", "pay", "--key", "big", "--per-key", "10")
	s.run("", "queue", "pause", "pay")
	s.run("", "queue", "pause", "pay", "-o", "json")
	s.run("", "queue", "send", "pay", "-K", ":", "big:1")
	s.run("", "queue", "create", "pay", "--if-not-exists", "--per-key", "2")
	s.run("", "queue", "receive", "pay", "--wait", "100ms")
	s.run("", "queue", "list")
	s.run("", "queue", "limit", "pay")
	if _, stderr, _ := s.balsa("", "queue", "stats", "pay"); !strings.Contains(stderr, "queue pay is paused") {
		t.Errorf("stats said %q", stderr)
	}
	if stdout, _, _ := s.balsa("", "doctor"); !strings.Contains(stdout, "queue pay is paused") {
		t.Errorf("doctor said %q", stdout)
	}
	s.run("", "queue", "resume", "pay")
	s.run("", "queue", "resume", "pay")
	s.run("", "queue", "receive", "pay", "--format", `%v\n`, "--ack")
	s.run("", "queue", "limit", "pay", "--per-key", "0")
	s.run("", "queue", "create", "pay", "--if-not-exists", "--per-key", "2")
	s.run("", "queue", "pause", "pay.dead")
	s.run("", "queue", "redrive", "pay")
	s.run("", "queue", "pause", "pay", "--group", "")
	s.run("", "queue", "pause", "pya")
	golden(t, "queue-pause", s.text.String())
}

// A group that reads two queues is paused in one of them. A deleted queue leaves no pause behind.
func TestPauseOfOneQueueOfAGroup(t *testing.T) {
	t.Parallel()
	k := newBalsa(t)
	create := func(name string) {
		k.must("", "queue", "create", name, "-p", "1", "--group", "shared", "--group", name, "--no-dead-letters")
		k.must("", "queue", "send", name, "to "+name)
	}
	receive := func(name, group string) string {
		stdout, _, _ := k.balsa("", "queue", "receive", name, "--group", group, "--format", "%v", "--wait", "300ms")
		return stdout
	}
	create("a")
	create("b")
	k.must("", "queue", "pause", "a")
	k.must("", "queue", "resume", "b")
	if got := receive("a", "shared") + receive("a", "a"); got != "" {
		t.Errorf("the paused queue delivered %q", got)
	}
	if got := k.must("", "queue", "receive", "b", "--group", "shared", "--format", "%v"); got != "to b" {
		t.Errorf("the other queue delivered %q", got)
	}
	k.must("", "queue", "delete", "a", "--yes")
	create("a")
	if _, stderr, _ := k.balsa("", "queue", "list"); strings.Contains(stderr, "paused") {
		t.Errorf("the new queue has the old pause: %s", stderr)
	}
}

// To resume a topic does not end the pause of a queue that subscribes to it.
func TestResumeKeepsThePauseOfASubscriber(t *testing.T) {
	t.Parallel()
	k := newBalsa(t)
	k.must("", "queue", "create", "a", "-p", "1", "--no-dead-letters")
	k.must("", "queue", "create", "b", "-p", "1", "--no-dead-letters")
	k.must("", "queue", "subscribe", "b", "--to", "a")
	k.must("", "queue", "pause", "b")
	k.try("", "queue", "resume", "a").exits(cli.ExitFailed, "still paused")
}
