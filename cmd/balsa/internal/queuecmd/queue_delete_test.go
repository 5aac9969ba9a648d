package queuecmd_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/protocol/queue"
)

// A dead-letter topic that several queues share goes with the last of them.
func TestQueueDeleteSharedDeadLetters(t *testing.T) {
	k := clitest.NewQueues(t)
	k.Must("", "queue", "create", "jobs", "-p", "1", "-r", "1", "--dead-letters")
	k.Must("", "queue", "create", "mails", "-p", "1", "-r", "1", "--dead-letters=jobs.dead")
	k.Produce(letter(3, "jobs", "rejected", "", "precious"))
	k.Try("", "queue", "delete", "mails", "--dead-letters", "-y").
		Exits(cli.ExitFailed, "nothing deleted: the dead letters of group jobs are in jobs.dead too")
	if letters := k.Must("", "queue", "dead-letters", "jobs"); !strings.Contains(letters, "precious") {
		t.Errorf("dead letters:\n%s", letters)
	}
	k.Must("", "queue", "delete", "mails")
	if out := k.Must("", "queue", "delete", "jobs", "--dead-letters", "-y"); out !=
		"deleted queue jobs\ndeleted queue jobs.dead\n" {
		t.Error(out)
	}
}

// The dead-letter topic that was created with a queue is deleted with it if it is empty.
func TestQueueDeleteKeepsDeadLetters(t *testing.T) {
	k := clitest.NewQueues(t)
	k.Must("", "queue", "create", "jobs", "-p", "1", "-r", "1")
	if out := k.Must("", "queue", "delete", "jobs"); out != "deleted queue jobs\ndeleted queue jobs.dead\n" {
		t.Error(out)
	}
	k.Must("", "queue", "create", "jobs", "-p", "1", "-r", "1")
	k.Produce(letter(3, "jobs", "rejected", "", "precious"))
	out, stderr, code := k.Balsa("", "queue", "delete", "jobs")
	if out != "deleted queue jobs\n" || code != cli.ExitOK || stderr != "its dead letters stay in jobs.dead\n" {
		t.Errorf("exit code %d: %s%s", code, out, stderr)
	}
	if letters := k.Must("", "queue", "peek", "jobs.dead"); !strings.Contains(letters, "precious") {
		t.Errorf("dead letters:\n%s", letters)
	}
}

// If one group of a queue has members, nothing is deleted for the others either.
func TestQueueDeleteWithMembers(t *testing.T) {
	k := clitest.NewQueues(t)
	k.Must("", "queue", "create", "news", "-p", "1", "-r", "1", "-g", "mail", "-g", "push", "--dead-letters")
	k.Must("", "queue", "send", "news", "one")
	client, err := kgo.NewClient(kgo.SeedBrokers(k.Cluster.ListenAddrs()...))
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
		k.Try("", "queue", "delete", "news", "--dead-letters", "-y").
			Exits(cli.ExitFailed, "nothing deleted: group "+group+": NON_EMPTY_GROUP")
		var queues []queue.Info
		if clitest.Decode(
			t, k.Must("", "queue", "list", "-o", "json"), &queues,
		); len(queues) != 2 ||
			len(queues[0].Groups) != 2 {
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
	k := clitest.NewQueues(t)
	k.Must("", "queue", "create", "mails", "-p", "1", "-r", "1", "--dead-letters=jobs.dead")
	k.Produce(letter(3, "jobs", "rejected", "", "precious"))
	if _, stderr, _ := k.Balsa(
		"", "queue", "delete", "mails", "--dead-letters",
	); !strings.Contains(
		stderr, "and up to 1 dead letter",
	) {
		t.Error(stderr)
	}
}
