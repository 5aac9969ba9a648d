//go:build e2e

package e2e

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/server/access"
	"balsa/server/config"
	"balsa/test/harness/sqsclient"
)

// accessKey signs requests; without an id they are not signed.
type accessKey struct{ id, secret string }

// askSQS sends an action to a broker, and returns its status and answer.
func askSQS(t *testing.T, address string, key accessKey, action, body string) (status int, answer map[string]any) {
	t.Helper()
	r, err := sqsclient.NewRequest(within(t), address, sqsclient.Key{ID: key.id, Secret: key.secret}, action, body)
	must(t, err)
	resp, err := http.DefaultClient.Do(r)
	must(t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	must(t, err)
	must(t, json.Unmarshal(text, &answer))
	return resp.StatusCode, answer
}

// Any node serves any queue to clients of SQS: a queue is created at one, its message sent to the
// second, and received at the third.
func TestSQSOnEveryNode(t *testing.T) {
	t.Parallel()
	brokers := inProcess(t, 3, func(c *config.Config) { c.SQSListen = "127.0.0.1:0" })
	ask := func(node int, action, body string) map[string]any {
		status, answer := askSQS(t, brokers[node].SQSAddr(), accessKey{}, action, body)
		if status != http.StatusOK {
			t.Fatalf("%s at node %d: %v", action, node+1, answer)
		}
		return answer
	}
	// A FIFO queue knows repeated messages and keeps the order, whichever node is asked.
	ask(0, "CreateQueue", `{"QueueName":"jobs.fifo","Attributes":{"FifoQueue":"true","ContentBasedDeduplication":"true"}}`)
	var numbers []any
	for i, body := range []string{"a", "b", "a", "c"} { // a comes twice, to two nodes
		sent := ask(i%3, "SendMessage", `{"QueueUrl":"jobs.fifo","MessageGroupId":"g","MessageBody":"`+body+`"}`)
		numbers = append(numbers, sent["SequenceNumber"])
	}
	if numbers[2] != numbers[0] || numbers[1] == numbers[0] {
		t.Errorf("sequence numbers %v", numbers)
	}
	for i, body := range []string{"a", "b", "c"} {
		received := ask(i, "ReceiveMessage", `{"QueueUrl":"jobs.fifo","WaitTimeSeconds":20}`)["Messages"].([]any)
		if m := received[0].(map[string]any); len(received) != 1 || m["Body"] != body {
			t.Errorf("received %v, want %s", received, body)
		}
		ask((i+1)%3, "DeleteMessage", fmt.Sprintf(`{"QueueUrl":"jobs.fifo","ReceiptHandle":%q}`, received[0].(map[string]any)["ReceiptHandle"]))
	}
	for i := range 3 {
		name := fmt.Sprint("jobs", i)
		ask(i, "CreateQueue", `{"QueueName":"`+name+`"}`)
		sent := ask((i+1)%3, "SendMessage", `{"QueueUrl":"`+name+`","MessageBody":"hello"}`)
		received := ask((i+2)%3, "ReceiveMessage", `{"QueueUrl":"`+name+`","WaitTimeSeconds":20}`)["Messages"].([]any)[0].(map[string]any)
		if received["Body"] != "hello" || received["MessageId"] != sent["MessageId"] {
			t.Errorf("received %v, sent %v", received, sent)
		}
		ask(i, "DeleteMessage", fmt.Sprintf(`{"QueueUrl":%q,"ReceiptHandle":%q}`, name, received["ReceiptHandle"]))
	}
}

// Calls of ReceiveMessage share a member. All the same a receipt is for one delivery: it deletes its
// message until another worker has that, also after the visibility timeout of a standard queue.
func TestSQSReceipts(t *testing.T) {
	t.Parallel()
	broker := inProcess(t, 1, func(c *config.Config) { c.SQSListen = "127.0.0.1:0" })[0]
	for name, c := range map[string]struct {
		attributes    string
		late, foreign int // status of a deletion without the message, and when another worker has it
	}{
		"jobs":      {`{}`, http.StatusOK, http.StatusOK},
		"jobs.fifo": {`{"FifoQueue":"true","ContentBasedDeduplication":"true"}`, http.StatusBadRequest, http.StatusBadRequest},
	} {
		ask := func(action, fields string, want int) map[string]any {
			t.Helper()
			status, answer := askSQS(t, broker.SQSAddr(), accessKey{}, action, `{"QueueUrl":"`+name+`",`+fields+`}`)
			if status != want {
				t.Errorf("%s %s with %s: status %d, %v", action, name, fields, status, answer)
			}
			return answer
		}
		var sent, first string // when the message was sent and first received
		receive := func(visibility int) (receipt string) {
			answer := ask("ReceiveMessage", fmt.Sprintf(`"VisibilityTimeout":%d,"AttributeNames":["All"]`, visibility), http.StatusOK)
			for _, m := range answer["Messages"].([]any) {
				m := m.(map[string]any)
				receipt = fmt.Sprintf(`"ReceiptHandle":%q`, m["ReceiptHandle"])
				attributes := m["Attributes"].(map[string]any)
				sent, _ = attributes["SentTimestamp"].(string)
				first, _ = attributes["ApproximateFirstReceiveTimestamp"].(string)
			}
			return receipt
		}
		ask("CreateQueue", `"QueueName":"`+name+`","Attributes":`+c.attributes, http.StatusOK)
		ask("SendMessage", `"MessageGroupId":"g","MessageBody":"x"`, http.StatusOK)
		old := receive(0)
		received := first
		current := receive(60)
		if first < sent || first > received {
			t.Errorf("%s: sent at %s and received at %s, but first received at %q", name, sent, received, first)
		}
		ask("DeleteMessage", old, c.foreign)
		ask("ChangeMessageVisibility", old+`,"VisibilityTimeout":0`, http.StatusBadRequest)
		ask("ChangeMessageVisibility", current+`,"VisibilityTimeout":0`, http.StatusOK)
		ask("DeleteMessage", current, c.late)
		if c.late != http.StatusOK {
			current = receive(60)
			ask("DeleteMessage", current, http.StatusOK)
		}
		ask("DeleteMessage", current, http.StatusOK)
		if answer := ask("ReceiveMessage", `"VisibilityTimeout":60`, http.StatusOK); len(answer) > 0 {
			t.Errorf("%s: a deleted message was delivered again: %v", name, answer)
		}
	}
}

// With ACLs, requests are signed with a delegation token and have the rights of its owner.
func TestSQSAccessKeys(t *testing.T) {
	t.Parallel()
	broker := inProcess(t, 1, func(c *config.Config) {
		c.SQSListen, c.Authorize, c.SuperUsers = "127.0.0.1:0", true, []string{"User:admin"}
	})[0]
	keyOf := func(user string) accessKey {
		create := kmsg.NewPtrCreateDelegationTokenRequest()
		create.MaxLifetimeMillis = -1
		token := request[*kmsg.CreateDelegationTokenResponse](t, broker.Client(access.Caller{Principal: acl.User(user), Host: "/127.0.0.1"}), create)
		must(t, kerr.ErrorForCode(token.ErrorCode))
		return accessKey{token.TokenID, base64.StdEncoding.EncodeToString(token.HMAC)}
	}
	admin, guest := keyOf("admin"), keyOf("guest")
	for _, c := range []struct {
		key  accessKey
		want int
	}{{accessKey{}, http.StatusForbidden}, {accessKey{admin.id, "wrong"}, http.StatusForbidden}, {guest, http.StatusForbidden}, {admin, http.StatusOK}} {
		if status, answer := askSQS(t, broker.SQSAddr(), c.key, "CreateQueue", `{"QueueName":"jobs"}`); status != c.want {
			t.Errorf("key %q: status %d, want %d: %v", c.key.id, status, c.want, answer)
		}
	}
	if status, answer := askSQS(t, broker.SQSAddr(), guest, "SendMessage", `{"QueueUrl":"jobs","MessageBody":"x"}`); status != http.StatusForbidden {
		t.Errorf("a user without rights sends: %v", answer)
	}
}
