package server

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/queue"
	"balsa/server/access"
	"balsa/server/acl"
	"balsa/server/config"
	"balsa/server/sqs/wire"
)

// queueNode is a node that serves SQS.
type queueNode struct {
	*testing.T
	server *Server
	queues *queue.Queues
}

// TestQueueRules has the rules that need a whole node.
func TestQueueRules(t *testing.T) {
	c := config.Default()
	c.Listen, c.SQSListen, c.AdminListen, c.DataDir = "127.0.0.1:0", "127.0.0.1:0", config.NoAddress, t.TempDir()
	s, err := New(c, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- s.Run(t.Context()) }()
	t.Cleanup(func() { <-ended })
	<-s.Ready()
	queues := queue.New(s.Client(access.Caller{Principal: acl.Anonymous}))
	for name, test := range map[string]func(queueNode){
		"dead letter keeps its id": queueNode.deadLetterKeepsItsID, "shared dead letters": queueNode.sharedDeadLetters,
		"compacted dead letters": queueNode.compactedDeadLetters, "receipt before a reset": queueNode.receiptBeforeAReset,
		"full message": queueNode.fullMessage, "limit in flight": queueNode.limitInFlight, "visibility of zero": queueNode.visibilityOfZero,
	} {
		t.Run(name, func(t *testing.T) { test(queueNode{t, s, queues}) })
	}
}

func (n queueNode) must(err error) {
	n.Helper()
	if err != nil {
		n.Fatal(err)
	}
}

func (n queueNode) create(spec queue.Spec, values ...string) {
	n.Helper()
	_, err := n.queues.Create(n.Context(), spec)
	n.must(err)
	for _, v := range values {
		n.must(n.queues.Send(n.Context(), spec.Name, &kgo.Record{Value: []byte(v), Timestamp: time.Now().Add(-time.Minute)}).FirstErr())
	}
}

// sqs returns the messages in the answer to an action that must succeed.
func (n queueNode) sqs(action, format string, args ...any) []wire.Message {
	n.Helper()
	req := httptest.NewRequestWithContext(n.Context(), http.MethodPost, "/", strings.NewReader(fmt.Sprintf(format, args...)))
	req.Header.Set("Content-Type", "application/x-amz-json-1.0")
	req.Header.Set("X-Amz-Target", "AmazonSQS."+action)
	w := httptest.NewRecorder()
	var answer struct{ Messages []wire.Message }
	if n.server.sqsHandler.ServeHTTP(w, req); w.Code != http.StatusOK || json.Unmarshal(w.Body.Bytes(), &answer) != nil {
		n.Fatalf("%s: %d %.300s", action, w.Code, w.Body)
	}
	return answer.Messages
}

func (n queueNode) receive(name string) (wire.Message, queue.Receipt) {
	n.Helper()
	messages := n.sqs("ReceiveMessage", `{"QueueUrl":%q,"WaitTimeSeconds":20,"AttributeNames":["All"]}`, name)
	if len(messages) != 1 {
		n.Fatalf("%s has no message", name)
	}
	receipt, err := queue.ParseReceipt(messages[0].ReceiptHandle)
	n.must(err)
	return messages[0], receipt
}

func (n queueNode) reject(name string) wire.Message {
	n.Helper()
	m, receipt := n.receive(name)
	n.must(n.queues.Reject(n.Context(), receipt)[receipt])
	return m
}

func (n queueNode) stats(name string) queue.Stats {
	n.Helper()
	stats, err := n.queues.Stats(n.Context(), name)
	n.must(err)
	return stats[0]
}

func (n queueNode) deadLetterKeepsItsID() {
	n.create(queue.Spec{Name: "second", DeadLetters: "third"})
	n.create(queue.Spec{Name: "first", DeadLetters: "second"}, "job")
	first := n.reject("first")
	for _, name := range []string{"second", "third"} {
		m := n.reject(name)
		if m.MessageId != first.MessageId || m.Attributes["SentTimestamp"] != first.Attributes["SentTimestamp"] || m.Attributes["SenderId"] == "" {
			n.Errorf("%s has %+v of %+v", name, m, first)
		}
	}
}

func (n queueNode) sharedDeadLetters() {
	n.create(queue.Spec{Name: "mail", DeadLetters: "failed"}, "m1", "m2")
	n.create(queue.Spec{Name: "pay", DeadLetters: "failed"}, "p1")
	for _, name := range []string{"mail", "mail", "pay"} {
		n.reject(name)
		n.receive("failed") // waits for the dead letter
	}
	if mail, pay := n.stats("mail").DeadLetters, n.stats("pay").DeadLetters; mail != 2 || pay != 1 {
		n.Errorf("mail has %d dead letters, pay %d", mail, pay)
	}
}

func (n queueNode) compactedDeadLetters() {
	n.create(queue.Spec{Name: "audit", NoDeadLetters: true, Configs: map[string]string{queue.ConfigCleanupPolicy: "compact"}})
	n.create(queue.Spec{Name: "jobs", DeadLetters: "audit"}, "no key")
	n.reject("jobs")
	letters, err := n.queues.Receive(n.Context(), "audit", queue.ReceiveOptions{Wait: 10 * time.Second})
	if n.must(err); len(letters) != 1 {
		n.Fatalf("no dead letter, and %d are on their way", n.stats("jobs").DeadLettering)
	}
	letter := queue.ParseDeadLetter(letters[0].Record)
	if m := letter.Message(); m.Topic != "jobs" || m.Key != nil || string(m.Value) != "no key" {
		n.Errorf("a redrive would send %+v", m)
	}
}

func (n queueNode) receiptBeforeAReset() {
	n.create(queue.Spec{Name: "again"}, "job")
	_, old := n.receive("again")
	req := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	req.GroupID = "again"
	req.Topics = []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: "again", Partitions: make([]kmsg.AlterShareGroupOffsetsRequestTopicPartition, 1)}}
	_, err := req.RequestWith(n.Context(), n.server.Client(access.Caller{Principal: acl.Anonymous}))
	n.must(err)
	m, later := n.receive("again")
	if err := n.queues.Acknowledge(n.Context(), old)[old]; !errors.Is(err, queue.ErrNotHeld) || m.Attributes["ApproximateReceiveCount"] != "1" {
		n.Errorf("the old receipt: %v; the later delivery: %+v", err, m)
	}
	n.must(n.queues.Release(n.Context(), 0, later)[later])
}

func (n queueNode) fullMessage() {
	n.create(queue.Spec{Name: "large"})
	noise := make([]byte, 1<<20-len("x"+"a"+"Binary"))
	_, _ = rand.Read(noise)
	n.sqs("SendMessage", `{"QueueUrl":"large","MessageBody":"x","MessageAttributes":{"a":{"DataType":"Binary","BinaryValue":%q}}}`,
		base64.StdEncoding.EncodeToString(noise))
	n.receive("large")
}

func (n queueNode) limitInFlight() {
	n.create(queue.Spec{Name: "slow", MaxInFlight: 2}, "a", "b", "c")
	for _, want := range []int64{0, 2} {
		if n.receive("slow"); n.stats("slow").InFlightLimit != want {
			n.Errorf("%+v, want the limit %d", n.stats("slow"), want)
		}
	}
	n.create(queue.Spec{Name: "usual"})
	if s, err := n.queues.Settings(n.Context(), "usual"); err != nil || s.Group[queue.ConfigMaxInFlight] != "120000" {
		n.Errorf("the usual limit is %s: %v", s.Group[queue.ConfigMaxInFlight], err)
	}
}

func (n queueNode) visibilityOfZero() {
	for range 2 {
		n.sqs("CreateQueue", `{"QueueName":"open","Attributes":{"VisibilityTimeout":"0"}}`)
	}
	n.sqs("SendMessage", `{"QueueUrl":"open","MessageBody":"x"}`)
	for i, want := range []int{1, 1, 1, 0} {
		if i == 2 {
			n.sqs("SetQueueAttributes", `{"QueueUrl":"open","Attributes":{"VisibilityTimeout":"60"}}`)
		}
		if got := len(n.sqs("ReceiveMessage", `{"QueueUrl":"open"}`)); got != want {
			n.Errorf("call %d gets %d messages", i, got)
		}
	}
}
