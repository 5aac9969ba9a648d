package server

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"balsa/protocol/queue"
	"balsa/protocol/rules/queueing"
)

// No action tells a user without rights on a queue whether it exists.
func TestSQSHidesQueuesOfOthers(t *testing.T) {
	d := newFrontEnds(t)
	d.allowPrefix("ada", "a-")
	root, ada := d.createToken("root", true), d.createToken("ada", true)
	for _, name := range []string{"a-own", "b-here"} {
		if answer := d.sqs(root, "CreateQueue", `{"QueueName":"`+name+`"}`); !strings.HasPrefix(answer, "200") {
			t.Fatal(answer)
		}
	}
	const (
		arn    = "arn:aws:sqs:us-east-1:000000000000:"
		url    = `"QueueUrl":"NAME"`
		policy = `"Attributes":{"RedrivePolicy":"{\"deadLetterTargetArn\":\"` + arn + `NAME\",\"maxReceiveCount\":\"3\"}"}`
	)
	for _, call := range [][2]string{
		{"GetQueueUrl", `"QueueName":"NAME"`},
		{"CreateQueue", `"QueueName":"NAME"`},
		{"CreateQueue", `"QueueName":"a-new",` + policy},
		{"SetQueueAttributes", `"QueueUrl":"a-own",` + policy},
		{"SetQueueAttributes", url + `,"Attributes":{"DelaySeconds":"1"}`},
		{"GetQueueAttributes", url + `,"AttributeNames":["All"]`},
		{"SendMessage", url + `,"MessageBody":"x"`},
		{"SendMessage", url + `,"MessageBody":"x","DelaySeconds":-1`},
		{"SendMessageBatch", url + `,"Entries":[{"Id":"a","MessageBody":"x"}]`},
		{"ReceiveMessage", url},
		{"ReceiveMessage", url + `,"MaxNumberOfMessages":99`},
		{"DeleteMessage", url + `,"ReceiptHandle":"x"`},
		{"DeleteMessage", `"QueueUrl":"a-own","ReceiptHandle":"RECEIPT"`},
		{"DeleteMessageBatch", url + `,"Entries":[{"Id":"a","ReceiptHandle":"x"}]`},
		{"ChangeMessageVisibility", url + `,"ReceiptHandle":"x","VisibilityTimeout":1`},
		{"ChangeMessageVisibilityBatch", url + `,"Entries":[{"Id":"a","ReceiptHandle":"x"}]`},
		{"TagQueue", url + `,"Tags":{"a":"b"}`},
		{"UntagQueue", url + `,"TagKeys":["a"]`},
		{"ListQueueTags", url},
		{"ListDeadLetterSourceQueues", url},
		{"StartMessageMoveTask", `"SourceArn":"` + arn + `NAME"`},
		{"StartMessageMoveTask", `"SourceArn":"` + arn + `a-own","DestinationArn":"` + arn + `NAME"`},
		{"ListMessageMoveTasks", `"SourceArn":"` + arn + `NAME"`},
		{"CancelMessageMoveTask", `"TaskHandle":"TASK"`},
		{"PurgeQueue", url},
		{"DeleteQueue", url},
	} {
		answer := func(name string) string {
			receipt := queue.Receipt{Topic: name, Group: "a-own", Member: queueing.DetachedPrefix + "m"}
			body := strings.NewReplacer(
				"NAME", name, "RECEIPT", receipt.String(), "TASK", base64.RawURLEncoding.EncodeToString([]byte("id/"+name)),
			).Replace(call[1])
			return strings.ReplaceAll(d.sqs(ada, call[0], fmt.Sprintf("{%s}", body)), name, "NAME")
		}
		if here, none := answer("b-here"), answer("b-none"); here != none || !strings.HasPrefix(here, "403") {
			t.Errorf("%s\nexists:   %s\ndoes not: %s", call, here, none)
		}
	}
	if answer := d.sqs(ada, "GetQueueUrl", `{"QueueName":"a-none"}`); !strings.Contains(answer, "QueueDoesNotExist") {
		t.Errorf("a missing queue of the user's own: %s", answer)
	}
}
