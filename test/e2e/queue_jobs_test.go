//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/acl"
	"balsa/protocol/queue"
	"balsa/server/access"
	"balsa/server/config"
)

// jobs is a broker with its front ends for SQS and for package queue.
type jobs struct {
	*testing.T
	*queue.Queues
	address string // for SQS
}

func startJobs(t *testing.T) jobs {
	t.Helper()
	t.Parallel()
	broker := inProcess(t, 1, func(c *config.Config) { c.SQSListen = "127.0.0.1:0" })[0]
	return jobs{t, queue.New(broker.Client(access.Caller{Principal: acl.User("web"), Host: "/127.0.0.1", ClientID: "web"})), broker.SQSAddr()}
}

// sqs carries out an action that succeeds, and checks that its answer has a text.
func (j jobs) sqs(action, body, want string) map[string]any {
	j.Helper()
	status, answer := askSQS(j.T, j.address, accessKey{}, action, body)
	if status != http.StatusOK || !strings.Contains(fmt.Sprint(answer), want) {
		j.Fatalf("%s %s: %d %v, want %s", action, body, status, answer, want)
	}
	return answer
}

func (j jobs) sqsRefuses(action, body, want string) {
	j.Helper()
	if status, answer := askSQS(j.T, j.address, accessKey{}, action, body); status != http.StatusBadRequest || !strings.Contains(fmt.Sprint(answer), want) {
		j.Errorf("%s %s: %d %v, want %s", action, body, status, answer, want)
	}
}

func (j jobs) wantLimits(name, want string) {
	j.Helper()
	if limits, err := j.Limits(within(j.T), name, ""); err != nil || fmt.Sprint(limits) != want {
		j.Errorf("limits: %v, %v; want %s", limits, err, want)
	}
}

func TestLimitsAreSetAndEndWithTheirQueue(t *testing.T) {
	j, ctx := startJobs(t), within(t)
	spec := queue.Spec{Name: "jobs", Groups: []string{"a", "b"}, NoDeadLetters: true}
	limited := spec
	limited.Fair, limited.PerKey, limited.Rate = true, "5", "100/m"
	_, err := j.Create(ctx, limited)
	must(t, err)
	must(t, j.SetLimit(ctx, "jobs", queue.Limit{Key: "acme", PerKey: "0"}))
	must(t, j.SetLimit(ctx, "jobs", queue.Limit{Group: "b", Rate: queue.NoLimit}))
	j.wantLimits("jobs", "[{a  5 100/1m} {a acme 0 100/1m} {b  5 none} {b acme 0 none}]")
	must(t, j.ResetLimit(ctx, "jobs", "a", "acme"))
	must(t, j.ResetLimit(ctx, "jobs", "b", ""))
	j.wantLimits("jobs", "[{a  5 100/1m} {b  none none} {b acme 0 none}]")
	if _, ok := errors.AsType[*queue.GroupError](j.SetLimit(ctx, "jobs", queue.Limit{Group: "c", PerKey: "1"})); !ok {
		t.Error("a group that does not read the queue gets a limit")
	}
	must(t, j.Drop(ctx, "jobs"))
	_, err = j.Create(ctx, spec)
	must(t, err)
	j.wantLimits("jobs", "[{a  none none} {b  none none}]")
}

func TestOneReceiveHasUrgentMessagesFirst(t *testing.T) {
	j, ctx := startJobs(t), within(t)
	_, err := j.Create(ctx, queue.Spec{Name: "jobs", Partitions: 1, NoDeadLetters: true})
	must(t, err)
	_, err = j.Create(ctx, queue.Spec{Name: "ordered", Partitions: 1, NoDeadLetters: true, Ordered: true})
	must(t, err)
	for name, want := range map[string]string{"jobs": "2 3 1 0 ", "ordered": "0 1 2 3 "} {
		var records []*kgo.Record
		for _, p := range []queue.Priority{queue.Low, queue.Normal, queue.High, queue.High} {
			records = append(records, &kgo.Record{Key: []byte("k"), Headers: []kgo.RecordHeader{p.Header()}})
		}
		must(t, j.Send(ctx, name, records...).FirstErr())
		options := queue.ReceiveOptions{Max: 9, Wait: 20 * time.Second}
		if name == "ordered" {
			options.KeyLimit = 9
		}
		messages, err := j.Receive(ctx, name, options)
		got := ""
		for _, m := range messages {
			got += fmt.Sprint(m.Offset, " ")
		}
		if err != nil || got != want {
			t.Errorf("%s: offsets %s, %v; want %s", name, got, err, want)
		}
	}
}

func TestSQSQueueAttributesForJobs(t *testing.T) {
	j := startJobs(t)
	const get = `{"QueueUrl":%q,"AttributeNames":["share.fair","share.key.rate","share.key.max.in.flight.for.acme"]}`
	const create = `{"QueueName":"q","Attributes":{"share.key.rate":"5/s"}}`
	j.sqs("CreateQueue", create, "/q")
	j.sqs("CreateQueue", create, "/q")
	j.sqs("SetQueueAttributes", `{"QueueUrl":"q","Attributes":{"share.key.max.in.flight.for.acme":"2"}}`, "")
	j.sqs("GetQueueAttributes", fmt.Sprintf(get, "q"), "[share.fair:true share.key.max.in.flight.for.acme:2 share.key.rate:5/1s]")
	j.wantLimits("q", "[{q  none 5/1s} {q acme 2 5/1s}]")
	j.sqsRefuses("CreateQueue", `{"QueueName":"q","Attributes":{"share.key.rate":"6/s"}}`, "QueueNameExists")
	j.sqsRefuses("SetQueueAttributes", `{"QueueUrl":"q","Attributes":{"share.key.rate":"fast"}}`, `"fast" is no rate`)
	j.sqs("SetQueueAttributes", `{"QueueUrl":"q","Attributes":{"share.key.max.in.flight.for.acme":"","share.key.rate":""}}`, "")
	j.wantLimits("q", "[{q  none none}]")

	_, err := j.Create(within(t), queue.Spec{Name: "earlier"})
	must(t, err)
	j.sqs("CreateQueue", `{"QueueName":"earlier"}`, "/earlier")
	j.sqs("CreateQueue", `{"QueueName":"plain","Attributes":{"share.fair":"false"}}`, "/plain")
	j.sqs("CreateQueue", `{"QueueName":"q.fifo","Attributes":{"FifoQueue":"true"}}`, "/q.fifo")
	for _, name := range []string{"earlier", "plain", "q.fifo"} {
		j.sqs("GetQueueAttributes", fmt.Sprintf(get, name), "[share.fair:false share.key.rate:none]")
	}
}

func TestSQSMessageAttributesForJobs(t *testing.T) {
	j := startJobs(t)
	with := func(name, value string) string {
		return fmt.Sprintf(`{"QueueUrl":"q","MessageBody":"x","MessageAttributes":{%q:{"DataType":"String","StringValue":%q}}}`, name, value)
	}
	j.sqs("CreateQueue", `{"QueueName":"q","Attributes":{"queue.deduplication":"id"}}`, "/q")
	j.sqs("SendMessage", with("balsa.deliver.at", fmt.Sprint(time.Now().AddDate(1, 0, 0).UnixMilli())), "")
	sent := j.sqs("SendMessage", with("balsa.priority", "high"), "")
	received := j.sqs("ReceiveMessage", `{"QueueUrl":"q","MaxNumberOfMessages":10,"WaitTimeSeconds":20,"MessageAttributeNames":["All"]}`, "balsa.priority")["Messages"].([]any)
	if len(received) != 1 || received[0].(map[string]any)["MD5OfMessageAttributes"] != sent["MD5OfMessageAttributes"] {
		t.Errorf("sent %v, received %v", sent, received)
	}
	const once = `{"QueueUrl":"q","MessageBody":"x","MessageDeduplicationId":"a"}`
	j.sqs("SendMessage", once, j.sqs("SendMessage", once, "")["MessageId"].(string))
	j.sqsRefuses("SendMessage", with("balsa.priority", "urgent"), "high, normal or low")
	j.sqsRefuses("SendMessage", with("balsa.deliver.at", "1800000000"), "looks like seconds")
	j.sqsRefuses("SendMessage", with("balsa.delay.ms", "-1"), "whole number")
	j.sqsRefuses("SendMessage", with("balsa.delay.ms", "9000000000000000000"), "10 years")
	j.sqsRefuses("SendMessage", `{"DelaySeconds":1,`+with("balsa.delay.ms", "5")[1:], "only one of")
	j.sqsRefuses("SendMessage", with("balsa.other", "1"), "can't start with")
}
