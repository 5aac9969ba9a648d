package main

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/protocol/queue"
)

// A dead-letter topic that several queues share goes with the last of them.
func TestQueueDeleteSharedDeadLetters(t *testing.T) {
	k := newQueues(t)
	k.must("", "queue", "create", "jobs", "-p", "1", "-r", "1", "--dead-letters")
	k.must("", "queue", "create", "mails", "-p", "1", "-r", "1", "--dead-letters=jobs.dead")
	k.produce(letter(3, "jobs", "rejected", "", "precious"))
	k.try("", "queue", "delete", "mails", "--dead-letters", "-y").
		exits(cli.ExitFailed, "nothing deleted: the dead letters of group jobs are in jobs.dead too")
	if letters := k.must("", "queue", "dead-letters", "jobs"); !strings.Contains(letters, "precious") {
		t.Errorf("dead letters:\n%s", letters)
	}
	k.must("", "queue", "delete", "mails")
	if out := k.must("", "queue", "delete", "jobs", "--dead-letters", "-y"); out !=
		"deleted queue jobs\ndeleted queue jobs.dead\n" {
		t.Error(out)
	}
}

// The dead-letter topic that was created with a queue is deleted with it if it is empty.
func TestQueueDeleteKeepsDeadLetters(t *testing.T) {
	k := newQueues(t)
	k.must("", "queue", "create", "jobs", "-p", "1", "-r", "1")
	if out := k.must("", "queue", "delete", "jobs"); out != "deleted queue jobs\ndeleted queue jobs.dead\n" {
		t.Error(out)
	}
	k.must("", "queue", "create", "jobs", "-p", "1", "-r", "1")
	k.produce(letter(3, "jobs", "rejected", "", "precious"))
	out, stderr, code := k.balsa("", "queue", "delete", "jobs")
	if out != "deleted queue jobs\n" || code != cli.ExitOK || stderr != "its dead letters stay in jobs.dead\n" {
		t.Errorf("exit code %d: %s%s", code, out, stderr)
	}
	if letters := k.must("", "queue", "peek", "jobs.dead"); !strings.Contains(letters, "precious") {
		t.Errorf("dead letters:\n%s", letters)
	}
}

// If one group of a queue has members, nothing is deleted for the others either.
func TestQueueDeleteWithMembers(t *testing.T) {
	k := newQueues(t)
	k.must("", "queue", "create", "news", "-p", "1", "-r", "1", "-g", "mail", "-g", "push", "--dead-letters")
	k.must("", "queue", "send", "news", "one")
	client, err := kgo.NewClient(kgo.SeedBrokers(k.cluster.ListenAddrs()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for group, topic := range map[string]string{"push": "news", "news.dead": "news.dead"} {
		join := kmsg.NewPtrShareGroupHeartbeatRequest()
		join.GroupID, join.MemberID, join.SubscribedTopicNames = group, "worker", []string{topic}
		if resp, err := join.RequestWith(t.Context(), client); err != nil || resp.ErrorCode != 0 {
			t.Fatal(resp, err)
		}
		k.try("", "queue", "delete", "news", "--dead-letters", "-y").
			exits(cli.ExitFailed, "nothing deleted: group "+group+": NON_EMPTY_GROUP")
		var queues []queue.Info
		if decode(t, k.must("", "queue", "list", "-o", "json"), &queues); len(queues) != 2 || len(queues[0].Groups) != 2 {
			t.Errorf("left are %+v", queues)
		}
		join.MemberEpoch = -1
		if resp, err := join.RequestWith(t.Context(), client); err != nil || resp.ErrorCode != 0 {
			t.Fatal(resp, err)
		}
	}
}

// The whole dead-letter topic is deleted, also the dead letters of a queue that used it earlier.
func TestQueueDeleteCountsAllDeadLetters(t *testing.T) {
	k := newQueues(t)
	k.must("", "queue", "create", "mails", "-p", "1", "-r", "1", "--dead-letters=jobs.dead")
	k.produce(letter(3, "jobs", "rejected", "", "precious"))
	if _, stderr, _ := k.balsa("", "queue", "delete", "mails", "--dead-letters"); !strings.Contains(stderr, "and up to 1 dead letter") {
		t.Error(stderr)
	}
}
