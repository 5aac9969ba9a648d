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
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol"
	"balsa/protocol/acl"
	"balsa/protocol/queue"
	"balsa/protocol/rules/queueing"
	"balsa/protocol/tagged"
	"balsa/server/access"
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
	s := startServer(t, c, slog.DiscardHandler)
	queues := queue.New(s.Client(access.Caller{Principal: acl.Anonymous}))
	for name, test := range map[string]func(queueNode){
		"dead letter keeps its id": queueNode.deadLetterKeepsItsID, "shared dead letters": queueNode.sharedDeadLetters,
		"compacted dead letters": queueNode.compactedDeadLetters, "receipt before a reset": queueNode.receiptBeforeAReset,
		"full message": queueNode.fullMessage, "limit in flight": queueNode.limitInFlight, "visibility of zero": queueNode.visibilityOfZero,
		"forged origin": queueNode.forgedOrigin, "over limit": queueNode.overLimit, "too many to count": queueNode.tooManyToCount,
		"scattered receipts": queueNode.scatteredReceipts,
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

func (n queueNode) call(action, body string) *httptest.ResponseRecorder {
	req := httptest.NewRequestWithContext(atLocalhost(n.Context()), http.MethodPost, "/", strings.NewReader(body))
	req.Header.Set("Content-Type", "application/x-amz-json-1.0")
	req.Header.Set("X-Amz-Target", "AmazonSQS."+action)
	w := httptest.NewRecorder()
	n.server.frontEnds.sqsHandler.ServeHTTP(w, req)
	return w
}

// fill sends many messages with these headers.
func (n queueNode) fill(name string, count int, headers ...kgo.RecordHeader) {
	n.Helper()
	records := make([]*kgo.Record, count)
	for i := range records {
		records[i] = &kgo.Record{Value: []byte("x"), Headers: headers}
	}
	n.must(n.queues.Send(n.Context(), name, records...).FirstErr())
}

// sqs returns the messages in the answer to an action that must succeed.
func (n queueNode) sqs(action, format string, args ...any) []wire.Message {
	n.Helper()
	w := n.call(action, fmt.Sprintf(format, args...))
	var answer struct{ Messages []wire.Message }
	if w.Code != http.StatusOK || json.Unmarshal(w.Body.Bytes(), &answer) != nil {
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
	n.refusesMemberOf(old)
	m, later := n.receive("again")
	if err := n.queues.Acknowledge(n.Context(), old)[old]; !errors.Is(err, queue.ErrNotHeld) || m.Attributes["ApproximateReceiveCount"] != "1" {
		n.Errorf("the old receipt: %v; the later delivery: %+v", err, m)
	}
	n.must(n.queues.Release(n.Context(), 0, later)[later])
}

// refusesMemberOf checks that the leader locks nothing for a member that names another state epoch.
// Otherwise the member's old receipt would be valid again.
func (n queueNode) refusesMemberOf(old queue.Receipt) {
	req, p := kmsg.NewPtrShareFetchRequest(), kmsg.NewShareFetchRequestTopicPartition()
	req.GroupID, req.MemberID, req.MaxRecords, req.MaxBytes = &old.Group, &old.Member, 1, 1<<20
	protocol.SetCountTag(&p.UnknownTags, tagged.StateEpoch, 1)
	client := n.server.Client(access.Caller{Principal: acl.Anonymous})
	topics, err := kmsg.NewPtrMetadataRequest().RequestWith(n.Context(), client)
	n.must(err)
	i := slices.IndexFunc(topics.Topics, func(t kmsg.MetadataResponseTopic) bool { return *t.Topic == old.Topic })
	req.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: topics.Topics[i].TopicID, Partitions: []kmsg.ShareFetchRequestTopicPartition{p}}}
	resp, err := req.RequestWith(n.Context(), client)
	if n.must(err); len(resp.Topics) != 1 || resp.Topics[0].Partitions[0].ErrorCode != kerr.FencedStateEpoch.Code {
		n.Fatalf("%+v", resp)
	}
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

func (n queueNode) forgedOrigin() {
	n.create(queue.Spec{Name: "forged"})
	n.fill("forged", 1, kgo.RecordHeader{
		Key: queueing.OriginHeader, Value: []byte(queueing.Origin{Offset: 7}.String()),
	})
	first := n.reject("forged")
	if dead, _ := n.receive("forged.dead"); dead.MessageId != first.MessageId {
		n.Errorf("the dead letter of %s has the id %s", first.MessageId, dead.MessageId)
	}
}

func (n queueNode) overLimit() {
	for name, limit := range map[string]int{"crowded": 120_000, "throttled": 2} {
		n.create(queue.Spec{Name: name, MaxInFlight: limit, Visibility: time.Hour})
		n.fill(name, limit+1)
		for n.stats(name).InFlightLimit == 0 {
			_, err := n.queues.Receive(n.Context(), name, queue.ReceiveOptions{Max: limit})
			n.must(err)
		}
	}
	if w := n.call("ReceiveMessage", `{"QueueUrl":"crowded"}`); !strings.Contains(w.Body.String(), "OverLimit") {
		n.Errorf("a short poll gets %d %s", w.Code, w.Body)
	}
	for _, request := range []string{`{"QueueUrl":"throttled"}`, `{"QueueUrl":"crowded","WaitTimeSeconds":1}`} {
		if got := n.sqs("ReceiveMessage", "%s", request); len(got) > 0 {
			n.Errorf("%s gets %+v", request, got)
		}
	}
}

// A count of only the first dead letters would say that the later queue has none.
func (n queueNode) tooManyToCount() {
	n.create(queue.Spec{Name: "early", DeadLetters: "heap"})
	n.create(queue.Spec{Name: "late", DeadLetters: "heap"})
	n.fill("heap", queue.MaxLetters)
	n.fill("heap", 1, kgo.RecordHeader{Key: queueing.TopicHeader, Value: []byte("late")})
	if got := n.stats("late").DeadLetters; got != -1 {
		n.Errorf("%d dead letters", got)
	}
}

// Each range of receipts needs a tagged field, and brokers take only 1,024 of them in a request.
func (n queueNode) scatteredReceipts() {
	n.create(queue.Spec{Name: "scattered", Partitions: 2})
	n.fill("scattered", 5000)
	var receipts []queue.Receipt
	for got := 0; got < 5000; {
		messages, err := n.queues.Receive(n.Context(), "scattered", queue.ReceiveOptions{Max: 5000, Wait: time.Second})
		n.must(err)
		for _, m := range messages {
			if got++; m.Offset%2 == 0 {
				receipts = append(receipts, m.Receipt)
			}
		}
	}
	for _, err := range n.queues.Acknowledge(n.Context(), receipts...) {
		n.Fatal(err)
	}
}
