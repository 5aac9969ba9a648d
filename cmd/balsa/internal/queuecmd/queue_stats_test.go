package queuecmd_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/cmd/balsa/internal/clitest"
	"balsa/protocol/queue"
)

// A dead-letter topic that the broker created has no group. Its dead letters count all the same.
func TestQueueStatsWithoutLetterGroup(t *testing.T) {
	k := clitest.NewQueues(t)
	k.Must("", "queue", "create", "jobs", "-p", "1", "-r", "1", "--dead-letters")
	k.Must("", "queue", "delete", "jobs.dead")
	letters := func() int64 {
		var stats []queue.Stats
		clitest.Decode(t, k.Must("", "queue", "stats", "jobs", "-o", "json"), &stats)
		return stats[0].DeadLetters
	}
	if n := letters(); n != 0 {
		t.Errorf("%d dead letters without a topic", n)
	}
	k.Must("", "topic", "create", "jobs.dead", "-p", "1", "-r", "1", "--config", "cleanup.policy=ack")
	k.Produce(letter(3, "jobs", "rejected", "", "one"), letter(4, "jobs", "rejected", "", "two"))
	if n := letters(); n != 2 {
		t.Errorf("%d dead letters, want 2", n)
	}
}

// Messages in partitions that no worker has read yet count as waiting.
func TestQueueStatsCountsNewPartitions(t *testing.T) {
	k := clitest.NewQueues(t)
	k.Must("", "queue", "create", "jobs", "-p", "1", "-r", "1")
	k.Must("", "topic", "alter", "jobs", "--partitions", "2")
	k.Produce(
		&kgo.Record{Topic: "jobs", Value: []byte("one")},
		&kgo.Record{Topic: "jobs", Partition: 1, Value: []byte("two")},
	)
	var stats []queue.Stats
	clitest.Decode(t, k.Must("", "queue", "stats", "jobs", "-o", "json"), &stats)
	if len(stats) != 1 || stats[0].Waiting != 2 || len(stats[0].Partitions) != 2 {
		t.Errorf("stats %+v, want 2 waiting in 2 partitions", stats)
	}
}
