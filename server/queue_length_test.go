package server

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/acl"
	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
	"balsa/protocol/rules/priority"
	"balsa/protocol/rules/queueing"
	"balsa/server/access"
	"balsa/server/config"
)

// TestWaitingMessages has the rules about length, time to live and order, on a whole node.
func TestWaitingMessages(t *testing.T) {
	c := config.Default()
	c.Listen, c.SQSListen, c.AdminListen, c.DataDir = "127.0.0.1:0", "127.0.0.1:0", config.NoAddress, t.TempDir()
	s := startServer(t, c, slog.DiscardHandler)
	queues := queue.New(s.Client(access.Caller{Principal: acl.Anonymous}))
	for name, test := range map[string]func(queueNode){
		"drop head": queueNode.dropHead, "reject": queueNode.rejectPublish, "race": queueNode.racingSenders,
		"ttl": queueNode.timeToLive, "purge": queueNode.purgeWaiting, "priorities": queueNode.numericPriorities,
	} {
		t.Run(name, func(t *testing.T) { test(queueNode{t, s, queues}) })
	}
}

// wantValues receives as many messages as there are values, and compares them.
func (n queueNode) wantValues(name string, want ...string) (all []queue.Message) {
	n.Helper()
	var got []string
	for len(got) < len(want) {
		messages, err := n.queues.Receive(n.Context(), name, queue.ReceiveOptions{Max: 100, Wait: 20 * time.Second})
		if n.must(err); len(messages) == 0 {
			break
		}
		for _, m := range messages {
			got, all = append(got, string(m.Value)), append(all, m)
		}
	}
	if !slices.Equal(got, want) {
		n.Fatalf("%s has %q, want %q", name, got, want)
	}
	return all
}

func (n queueNode) wantWaiting(name string, want int64) {
	n.Helper()
	if got := n.stats(name).Waiting; got != want {
		n.Errorf("%d messages wait in %s, want %d", got, name, want)
	}
}

// sendWith sends messages in one call. Each has its value in a header, too.
func (n queueNode) sendWith(name, header string, values ...string) kgo.ProduceResults {
	var records []*kgo.Record
	for _, v := range values {
		headers := []kgo.RecordHeader{{Key: header, Value: []byte(v)}}
		records = append(records, &kgo.Record{Value: []byte(v), Headers: headers})
	}
	return n.queues.Send(n.Context(), name, records...)
}

func (n queueNode) dropHead() {
	n.create(queue.Spec{Name: "drop", Configs: map[string]string{queueing.ConfigMaxMessages: "2"}}, "a", "b", "c")
	n.wantWaiting("drop", 2)
	n.wantValues("drop", "b", "c")
	letter := queue.ParseDeadLetter(n.wantValues("drop.dead", "a")[0].Record)
	if letter.Reason != queueing.OverflowReason {
		n.Errorf("the reason is %q", letter.Reason)
	}
}

func (n queueNode) rejectPublish() {
	limit := func(bytes string) map[string]string {
		return map[string]string{queueing.ConfigMaxBytes: bytes, queueing.ConfigOverflow: queueing.RejectPublishDLX}
	}
	n.create(queue.Spec{Name: "refused", Configs: limit("0")})
	n.create(queue.Spec{Name: "full", DeadLetters: "refused", Configs: limit("3")})
	for i, r := range n.sendWith("full", "h", "aa", "bb", "c", "d") {
		if full := i%2 == 1; errors.Is(r.Err, kafkaerr.QueueFull) != full || !full && r.Err != nil {
			n.Errorf("message %d: %v", i, r.Err)
		}
	}
	w := n.call("SendMessage", `{"QueueUrl":"full","MessageBody":"e"}`)
	if !strings.Contains(w.Body.String(), "OverLimit") {
		n.Errorf("SQS answers %s", w.Body)
	}
	n.wantValues("refused", "bb", "d", "e")
	n.wantValues("full", "aa", "c")
	n.must(n.sendWith("full", "h", "fff").FirstErr())
	n.wantValues("full", "fff")
}

func (n queueNode) racingSenders() {
	n.create(queue.Spec{Name: "race", Configs: map[string]string{
		queueing.ConfigMaxMessages: "2000", queueing.ConfigOverflow: queueing.RejectPublish,
	}})
	var stored atomic.Int64
	var senders sync.WaitGroup
	for range 8 {
		own := queueNode{n.T, n.server, queue.New(n.server.Client(access.Caller{Principal: acl.Anonymous}))}
		senders.Go(func() {
			for _, r := range own.sendWith("race", "h", make([]string, 1500)...) {
				if r.Err == nil {
					stored.Add(1)
				} else if !errors.Is(r.Err, kafkaerr.QueueFull) {
					n.Error(r.Err)
					return
				}
			}
		})
	}
	if senders.Wait(); stored.Load() != 2000 {
		n.Errorf("%d messages are stored", stored.Load())
	}
	n.wantWaiting("race", 2000)
}

func (n queueNode) timeToLive() {
	n.create(queue.Spec{Name: "ttl"}, "stays")
	if err := n.sendWith("ttl", queueing.TTLHeader, "-1").FirstErr(); !errors.Is(err, kerr.InvalidRecord) {
		n.Errorf("a negative time to live: %v", err)
	}
	n.must(n.sendWith("ttl", queueing.TTLHeader, "0", "134217728000").FirstErr())
	n.wantWaiting("ttl", 2)
	n.must(n.sendWith("ttl", queueing.TTLHeader, "30").FirstErr())
	n.wantValues("ttl.dead", "0", "30")
	n.wantValues("ttl", "stays", "134217728000")

	n.sqs("SendMessage", `{"QueueUrl":"ttl","MessageBody":"sqs",
		"MessageAttributes":{"balsa.ttl.ms":{"DataType":"Number","StringValue":"1"}}}`)
	n.wantValues("ttl.dead", "sqs")

	zero := map[string]string{queue.ConfigCleanupPolicy: "ack,delete", "retention.ms": "0"}
	n.create(queue.Spec{Name: "zero", Configs: zero}, "a")
	n.wantWaiting("zero", 0)
	n.wantValues("zero.dead", "a")
}

func (n queueNode) purgeWaiting() {
	n.create(queue.Spec{Name: "purge", Partitions: 2}, "held")
	_, held := n.receive("purge")
	n.fill("purge", 3)
	n.fill("purge", 1, queue.Delay(time.Hour))
	n.fill("purge", 40_000)
	if purged, err := n.queues.PurgeWaiting(n.Context(), "purge"); err != nil || purged != 40_003 {
		n.Errorf("%d purged: %v", purged, err)
	}
	if s := n.stats("purge"); s.Waiting != 0 || s.Delayed != 1 || s.DeadLetters+s.DeadLettering != 0 {
		n.Errorf("%+v", s)
	}
	n.must(n.queues.Release(n.Context(), 0, held)[held])
	n.wantValues("purge", "held")
}

func (n queueNode) numericPriorities() {
	n.create(queue.Spec{Name: "ranks", Configs: map[string]string{queueing.ConfigMaxPriority: "5"}}, "none")
	n.must(n.sendWith("ranks", priority.Header, "low", "1", "5", "200", "0", "high", "3").FirstErr())
	n.wantValues("ranks", "5", "200", "high", "3", "1", "none", "low", "0")

	n.must(n.sendWith("ranks", priority.Header, "4").FirstErr())
	n.reject("ranks")
	for n.stats("ranks").DeadLetters == 0 {
		time.Sleep(time.Millisecond)
	}
	n.must(n.sendWith("ranks", priority.Header, "2").FirstErr())
	_, err := n.queues.Redrive(n.Context(), "ranks", queue.RedriveOptions{})
	n.must(err)
	n.wantValues("ranks", "4", "2")
}
