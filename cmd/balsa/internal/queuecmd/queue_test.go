package queuecmd_test

import (
	"bufio"
	"context"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/cmd/balsa/internal/cli"
	"balsa/cmd/balsa/internal/clitest"
	"balsa/cmd/balsa/internal/commands"
	"balsa/protocol/queue"
	"balsa/protocol/tagged"
)

func TestQueueCommands(t *testing.T) {
	s := &clitest.Transcript{Kafka: clitest.NewQueues(t, kfake.SeedTopics(1, "stream"))}
	s.Run("", "queue", "list")
	s.Run("", "queue", "stats")
	s.Run(
		"", "queue", "create", "jobs", "--partitions", "1", "--replicas", "1", "--dead-letters", "--visibility", "5m",
		"--max-deliveries", "3", "--ordered",
	)
	s.Run("", "queue", "create", "jobs")
	s.Run("", "queue", "create", "jobs", "--if-not-exists", "--dead-letters")
	s.Run(
		"", "queue", "create", "news", "-p", "2", "-r", "1", "-g", "mail", "-g", "push", "--ttl", "7d",
		"--dead-letters=lost", "-o", "json",
	)
	s.Run("", "queue", "create", "stream", "--if-not-exists")
	s.Run("", "queue", "create", "bad", "--dead-letters=bad")
	s.Run("", "queue", "create", "bad", "--ttl", "soon")
	s.Run("", "queue", "create", "bad", "--replicas", "9")
	s.Run("", "queue", "list")
	s.Run("", "queue", "list", "-o", "json")
	s.Run("", "queue", "send", "jobs", "-k", "a", "one", "two\nlines")
	s.Run("three\n", "queue", "send", "jobs", "--header", "from=test", "--delay", "5m")
	s.Run("", "queue", "send", "jobs", "--quiet", "four")
	s.Run("", "queue", "send", "jobs", "-K", ":", "a:five", "six")
	s.Run("", "queue", "send", "jobs", "-K", ":", "-k", "a", "x")
	s.Run("", "queue", "send", "job", "x")
	s.Run("", "queue", "send", "jobs", "--delay", "4000d", "x")
	s.Run("", "queue", "send", "jobs", "--priority", "urgent", "x")
	s.Run("", "queue", "send", "jobs", "--at", "soon", "x")
	s.Run("", "queue", "send", "jobs", "--at", "2023-11-14T22:13:20Z", "x", "-o", "json")
	s.Run("", "queue", "send", "stream", "--delay", "5m", "x")
	s.Run("", "queue", "send", "stream", "--delay", "5m", "--at", "2023-11-14", "x")
	s.Run("", "queue", "receive", "nwes")
	s.Run("", "queue", "receive", "news")
	s.Run("", "queue", "receive", "stream", "--wait", "0s")
	s.Run("", "queue", "receive", "jobs", "--max", "0")
	s.Run("", "queue", "receive", "jobs", "--parallel", "2")
	s.Run("", "queue", "receive", "jobs", "--exec", "true", "--ack")
	s.Run("", "queue", "receive", "jobs", "--format", "%z")
	s.Run("", "queue", "ack", "nonsense")
	s.Run("", "queue", "purge", "stream")
	s.Run("", "queue", "purge", "jobs")
	s.Run("", "queue", "purge", "jobs", "--execute", "-o", "json")
	s.Run("", "queue", "receive", "jobs", "--wait", "0s")
	s.Run("", "queue", "delete", "stream")
	s.Run("", "queue", "delete", "jobs", "--dead-letters", "--yes") // kfake counts purged messages as waiting
	s.Run("", "queue", "delete", "jobs", "--if-exists")
	s.Run("", "queue", "delete", "news")
	s.Run("", "group", "list")
	clitest.Golden(t, "queue", s.Text.String())
}

func TestQueueMessages(t *testing.T) {
	s := &clitest.Transcript{Kafka: clitest.NewQueues(t)}
	s.Must("", "queue", "create", "jobs", "-p", "1", "-r", "1")
	s.Produce(
		&kgo.Record{Topic: "jobs", Key: []byte("a"), Value: []byte("one")},
		&kgo.Record{Topic: "jobs", Value: []byte("two\nlines"), Headers: []kgo.RecordHeader{{Key: "from", Value: []byte("test")}}},
		&kgo.Record{Topic: "jobs", Key: []byte{0xff}, Value: []byte("a long message, of which a table that only tells what there is shows the beginning")},
	)
	s.Run("", "queue", "peek", "jobs")
	s.Run("", "queue", "peek", "jobs", "--max", "1", "--output", "json")
	s.Run("", "queue", "peek", "jobs", "--group", "nobody")
	s.Run("", "queue", "receive", "jobs")
	s.Run("", "queue", "receive", "jobs", "--format", `%k=%v [%h] delivery %d %r\n`)
	s.Run("", "queue", "receive", "jobs", "--max", "10", "--output", "json")
	s.Run("", "queue", "receive", "jobs", "--wait", "0s")
	s.Run("", "queue", "stats", "jobs")
	s.Run("", "queue", "stats", "--output", "json")
	clitest.Golden(t, "queue-messages", s.Text.String())
}

// Each command is a process of its own, so only the receipt connects them.
func TestQueueReceipts(t *testing.T) {
	s := &clitest.Transcript{Kafka: clitest.NewQueues(t)}
	s.Must("", "queue", "create", "jobs", "-p", "1", "-r", "1")
	s.Must("one\ntwo\nthree\nfour\nfive\n", "queue", "send", "jobs")
	first := receipts(s.Must("", "queue", "receive", "jobs", "--max", "2"))
	s.Run("", "queue", "extend", first[0], "--visibility", "10m")
	s.Run("", "queue", "ack", first[0])
	s.Run("", "queue", "ack", first[0], first[0], "-q")
	s.Run("", "queue", "nack", first[1], "-o", "json")
	s.Run("", "queue", "nack", first[1], "--delay", "1d")
	s.Run("", "queue", "nack", first[1], "--delay", "1m", "--reject")
	again := s.Must("", "queue", "receive", "jobs", "--max", "10", "--format", `%r %v %d\n`)
	if fields := strings.Fields(again); len(fields) != 12 || fields[1] != "two" || fields[2] != "2" || fields[11] != "1" {
		t.Fatalf("received again:\n%s", again)
	}
	s.Run("", "queue", "ack", first[1])
	s.Run("", "queue", "ack", first[1], receipts(again)[3], "-o", "json")
	s.Run("", "queue", "nack", "--reject", receipts(again)[0])
	s.Run(again, "queue", "ack", "-")
	s.Run("", "queue", "receive", "jobs", "--wait", "0s")
	s.Run("", "queue", "stats", "jobs")
	clitest.Golden(t, "queue-receipts", s.Text.String())
}

func TestQueueReceiveAcknowledges(t *testing.T) {
	k := clitest.NewQueues(t)
	k.Must("", "queue", "create", "jobs", "-p", "3", "-r", "1")
	k.Must(strings.Join([]string{"a", "b", "c", "d", "e"}, "\n"), "queue", "send", "jobs")
	var got []string
	for len(got) < 5 {
		got = append(
			got,
			strings.Fields(k.Must("", "queue", "receive", "jobs", "--max", "2", "--ack", "--format", `%v\n`))...)
	}
	if slices.Sort(got); strings.Join(got, "") != "abcde" {
		t.Errorf("received %v", got)
	}
	var stats []queue.Stats
	clitest.Decode(t, k.Must("", "queue", "stats", "jobs", "-o", "json"), &stats)
	if len(stats) != 1 || stats[0].Waiting != 0 || stats[0].OldestSeconds != -1 {
		t.Errorf("stats %+v", stats)
	}
}

// A message that nobody acknowledges is delivered again. Then its first receipt is invalid.
func TestQueueVisibilityEnds(t *testing.T) {
	k := clitest.NewQueues(t, kfake.BrokerConfigs(map[string]string{
		"group.share.record.lock.duration.ms": "200", "share.record.lock.sweep.interval.ms": "20",
	}))
	k.Must("", "queue", "create", "jobs", "-p", "1", "-r", "1")
	k.Must("", "queue", "send", "jobs", "one")
	first := receipts(k.Must("", "queue", "receive", "jobs"))
	second := k.Must("", "queue", "receive", "jobs", "--format", "%d %v")
	if second != "2 one" {
		t.Errorf("received %q", second)
	}
	k.Try("", "queue", "ack", first[0]).Exits(cli.ExitFailed, "visibility timeout has ended", "hint: ")
}

func TestQueueFanOut(t *testing.T) {
	k := clitest.NewQueues(t)
	k.Must("", "queue", "create", "news", "-p", "2", "-r", "1", "--group", "mail", "--group", "push")
	k.Must("a\nb\nc\n", "queue", "send", "news")
	for _, group := range []string{"mail", "push"} {
		var got []string
		for len(got) < 3 {
			got = append(
				got,
				strings.Fields(
					k.Must("", "queue", "receive", "news", "-g", group, "-n", "9", "--ack", "--format", `%v\n`),
				)...)
		}
		if slices.Sort(got); strings.Join(got, "") != "abc" {
			t.Errorf("group %s received %v", group, got)
		}
	}
}

func TestQueueExec(t *testing.T) {
	k := clitest.NewQueues(t)
	k.Must("", "queue", "create", "jobs", "-p", "1", "-r", "1")
	k.Must("", "queue", "send", "jobs", "-k", "a", "-H", "from=test", "one")
	got := k.Must("", "queue", "receive", "jobs", "--max", "1", "--exec",
		`cat; echo " $MESSAGE_KEY $MESSAGE_HEADERS $MESSAGE_TOPIC/$MESSAGE_PARTITION@$MESSAGE_OFFSET $MESSAGE_GROUP $MESSAGE_DELIVERIES ${MESSAGE_RECEIPT%"${MESSAGE_RECEIPT#Ag}"}"`)
	if got != "one a from=test jobs/0@0 jobs 1 Ag\n" {
		t.Errorf("the command saw %q", got)
	}
	k.Must("1\n2\n3\n4\n5\n6\n7\n8\n", "queue", "send", "jobs")
	var out clitest.LockedBuffer
	code := commands.Run(t.Context(), []string{
		"queue", "receive", "jobs", "--brokers", strings.Join(k.Cluster.ListenAddrs(), ","), "--max", "11",
		"--parallel", "3", "--exec", `read n; [ $((n % 3)) -ne 0 ] || [ "$MESSAGE_DELIVERIES" -ge $((n / 3 + 1)) ]`,
	}, &cli.Streams{In: strings.NewReader(""), Out: &out, Err: &out})
	if code != cli.ExitFailed || !strings.HasSuffix(out.String(), "handled 11 messages, 3 failed\n") ||
		!strings.Contains(out.String(), "delivery 2: exit status 1\n") {
		t.Errorf("exit code %d:\n%s", code, out.String())
	}
	k.Try("", "queue", "receive", "jobs", "--exec", "true", "--wait", "0s").Exits(cli.ExitNothing, "no message came")
}

// A command that cannot be found does not count as a delivery of its message.
func TestQueueExecOfNoCommand(t *testing.T) {
	k := clitest.NewQueues(t)
	var returned atomic.Int32
	k.Cluster.ControlKey(int16(kmsg.ShareAcknowledge), func(req kmsg.Request) (kmsg.Response, error, bool) {
		k.Cluster.KeepControl()
		req.(*kmsg.ShareAcknowledgeRequest).UnknownTags.Each(func(tag uint32, _ []byte) {
			if tag == tagged.Return {
				returned.Add(1)
			}
		})
		return nil, nil, false
	})
	k.Must("", "queue", "create", "jobs", "-p", "1", "-r", "1")
	k.Must("1\n2\n3\n", "queue", "send", "jobs")
	for _, command := range []string{"rezise", "/dev/null"} {
		k.Try("", "queue", "receive", "jobs", "--exec", command).
			Exits(cli.ExitFailed, "cannot be found or run", "handled 1 message, 1 failed")
	}
	if n := returned.Load(); n != 2 {
		t.Errorf("%d messages were returned without a delivery, want 2", n)
	}
}

// An interrupt ends the receiving. The running command may finish, and its message is acknowledged.
func TestQueueExecIsInterrupted(t *testing.T) {
	k := clitest.NewQueues(t)
	k.Must("", "queue", "create", "jobs", "-p", "1", "-r", "1")
	k.Must("", "queue", "send", "jobs", "one", "two")
	ctx, interrupt := context.WithCancel(t.Context())
	pipe, started := io.Pipe()
	go func() {
		_, _ = bufio.NewReader(pipe).ReadString('\n')
		interrupt()
		_, _ = io.Copy(io.Discard, pipe)
	}()
	var said clitest.LockedBuffer
	code := commands.Run(ctx, []string{
		"queue", "receive", "jobs", "--brokers", strings.Join(k.Cluster.ListenAddrs(), ","), "--exec",
		"echo started; sleep 0.3",
	}, &cli.Streams{In: strings.NewReader(""), Out: started, Err: &said})
	if code != cli.ExitOK || !strings.HasSuffix(said.String(), "\nhandled 1 message, 0 failed\n") {
		t.Errorf("exit code %d: %s", code, said.String())
	}
	if left := k.Must("", "queue", "receive", "jobs", "--format", "%d %v"); left != "1 two" {
		t.Errorf("left is %q", left)
	}
}

// A message stays locked while its command runs, even for longer than the visibility timeout.
func TestQueueExecExtends(t *testing.T) {
	k := clitest.NewQueues(t, kfake.BrokerConfigs(map[string]string{
		"group.share.record.lock.duration.ms": "1200", "share.record.lock.sweep.interval.ms": "20",
	}))
	k.Must("", "queue", "create", "jobs", "-p", "1", "-r", "1")
	k.Must("", "queue", "send", "jobs", "one")
	k.Try("", "queue", "receive", "jobs", "--max", "1", "--exec", "sleep 2.5").
		Exits(cli.ExitOK, "handled 1 message, 0 failed")
}

// letter is a record of a dead-letter topic.
func letter(offset int, group, reason, key, value string) *kgo.Record {
	header := func(name, value string) kgo.RecordHeader { return kgo.RecordHeader{Key: name, Value: []byte(value)} }
	return &kgo.Record{
		Topic: "jobs.dead", Key: []byte(key), Value: []byte(value),
		Headers: []kgo.RecordHeader{
			header("from", "test"), header("__dlq.errors.topic", "jobs"), header("__dlq.errors.partition", "0"), header("__dlq.errors.offset", strconv.Itoa(offset)),
			header("__dlq.errors.group", group), header("__dlq.errors.delivery.count", "5"), header("__dlq.errors.message", reason), header("__dlq.errors.timestamp", "1700000000000"),
			queue.Delay(time.Second),
		},
	}
}

func TestQueueDeadLetters(t *testing.T) {
	s := &clitest.Transcript{Kafka: clitest.NewQueues(t)}
	s.Run("", "queue", "dead-letters", "jobs")
	s.Must("", "queue", "create", "jobs", "-p", "1", "-r", "1")
	s.Run("", "queue", "dead-letters", "jobs")
	s.Must("", "queue", "create", "jobs", "-p", "1", "-r", "1", "--if-not-exists", "--dead-letters")
	s.Run("", "queue", "dead-letters", "jobs")
	s.Run("", "queue", "redrive", "jobs")
	foreign := letter(9, "other", "rejected", "k9", "of another queue")
	foreign.Headers[1].Value = []byte("other")
	s.Produce(
		letter(3, "jobs", "rejected", "k1", "one"), letter(4, "jobs", "delivery count limit reached", "k2", "two"), foreign,
		letter(5, "jobs", "expired", "k1", "three"), &kgo.Record{Topic: "jobs.dead", Value: []byte("not a letter")},
		letter(6, "jobs", "expired", "k3", "four"),
	)
	s.Run("", "queue", "dead-letters", "jobs")
	s.Run("", "queue", "dead-letters", "jobs", "--reason", "limit", "-o", "json")
	s.Run("", "queue", "dead-letters", "jobs.dead", "--group", "other")
	s.Run("", "queue", "stats", "jobs")
	s.Run("", "queue", "redrive", "jobs", "--match-key", "(")
	s.Run("", "queue", "redrive", "jobs", "--limit=-1")
	s.Run("", "queue", "redrive", "jobs", "--match-key", "^k1$", "--plan")
	s.Run("", "queue", "redrive", "jobs", "--match-key", "^k1$")
	s.Run("", "queue", "receive", "jobs", "-n", "9", "--ack", "--format", `%k=%v [%h]\n`)
	s.Run("", "queue", "redrive", "jobs", "--limit", "1", "--reason", "e", "-o", "json")
	s.Run("", "queue", "redrive", "jobs", "--rate", "1000")
	s.Run("", "queue", "receive", "jobs", "-n", "9", "--ack", "--format", `%k=%v [%h]\n`)
	s.Run("", "queue", "redrive", "jobs")
	s.Run("", "queue", "redrive", "jobs.dead")
	clitest.Golden(t, "queue-dead-letters", s.Text.String())
}
