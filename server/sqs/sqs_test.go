package sqs

import (
	"context"
	"encoding/json/v2"
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/queue"
	"balsa/protocol/rules/queueing"
)

func TestWorkersDay(t *testing.T) {
	c := newClient(t, newCluster())
	url := c.do("CreateQueue", `{"QueueName":"jobs"}`)["QueueUrl"]
	if url != "http://queues.example:9324/000000000000/jobs" {
		t.Errorf("URL %v", url)
	}
	sent := c.do("SendMessage", `{"QueueUrl":"jobs","MessageBody":"hello","DelaySeconds":5,"MessageGroupId":"g",
		"MessageAttributes":{"n":{"DataType":"Number","StringValue":"1"},"b":{"DataType":"Binary.x","BinaryValue":"AAE="},"s":{"DataType":"String","StringValue":"x"}}}`)
	record := c.cluster.queues["jobs"].records[0]
	if string(record.Value) != "hello" || string(record.Key) != "g" || !reflect.DeepEqual(record.Headers, []kgo.RecordHeader{
		{Key: "b", Value: []byte{0, 1}},
		{Key: "n", Value: []byte("1")},
		{Key: "s", Value: []byte("x")},
		{Key: queueing.SQSTypesHeader, Value: []byte(`{"b":"Binary.x","n":"Number"}`)},
		{Key: "balsa.delay.ms", Value: []byte("5000")},
	}) {
		t.Errorf("record %v", record)
	}
	received := c.do("ReceiveMessage", `{"QueueUrl":"http://elsewhere/1/jobs","MessageAttributeNames":["All"],"AttributeNames":["ApproximateReceiveCount","MessageGroupId"]}`)
	m := received["Messages"].([]any)[0].(map[string]any)
	for _, same := range []string{"MessageId", "MD5OfMessageAttributes"} {
		if m[same] != sent[same] || m[same] == nil {
			t.Errorf("%s: received %v, sent %v", same, m[same], sent[same])
		}
	}
	if got := fmt.Sprintln(m["Body"], m["Attributes"], m["MessageAttributes"]); got != "hello map[ApproximateReceiveCount:1 MessageGroupId:g] "+
		"map[b:map[BinaryValue:AAE= DataType:Binary.x] n:map[DataType:Number StringValue:1] s:map[DataType:String StringValue:x]]\n" {
		t.Errorf("message %s", got)
	}
	handle := fmt.Sprintf(`{"QueueUrl":"jobs","ReceiptHandle":%q`, m["ReceiptHandle"])
	c.do("ChangeMessageVisibility", handle+`,"VisibilityTimeout":60}`)
	c.do("ChangeMessageVisibility", handle+`,"VisibilityTimeout":0}`)
	c.do("DeleteMessage", handle+`}`)
	c.do("DeleteMessage", handle+`}`) // again
	c.refused("MessageNotInflight", "ChangeMessageVisibility", handle+`,"VisibilityTimeout":60}`)
	c.refused("InvalidParameterValueException", "ChangeMessageVisibility", handle+`,"VisibilityTimeout":43201}`)
	if got := fmt.Sprint(c.cluster.acked[:3]); got != "[4 jobs/0 1m0s -2 jobs/0 1 jobs/0]" {
		t.Errorf("acknowledged %s", got)
	}
	c.do("CreateQueue", `{"QueueName":"other"}`)
	c.refused("ReceiptHandleIsInvalid", "DeleteMessage", strings.Replace(handle, "jobs", "other", 1)+`}`)
	c.refused("QueueDoesNotExist", "DeleteMessage", strings.Replace(handle, "jobs", "missing", 1)+`}`)
	if got := c.do("ReceiveMessage", `{"QueueUrl":"jobs"}`); len(got) != 0 {
		t.Errorf("an empty queue answers %v", got)
	}
}

func TestBatches(t *testing.T) {
	c := newClient(t, newCluster())
	c.do("CreateQueue", `{"QueueName":"jobs"}`)
	sent := c.do("SendMessageBatch", `{"QueueUrl":"jobs","Entries":[{"Id":"a","MessageBody":"1"},{"Id":"b","MessageBody":"\u0001"},{"Id":"c","MessageBody":"3"}]}`)
	if n := len(sent["Successful"].([]any)); n != 2 || sent["Failed"].([]any)[0].(map[string]any)["Id"] != "b" {
		t.Errorf("%v", sent)
	}
	messages := c.do("ReceiveMessage", `{"QueueUrl":"jobs","MaxNumberOfMessages":10,"VisibilityTimeout":0}`)["Messages"].([]any)
	if len(messages) != 2 || fmt.Sprint(c.cluster.acked) != "[-2 jobs/0 -2 jobs/1]" {
		t.Errorf("%v, acknowledged %v: a visibility timeout of 0 releases them", messages, c.cluster.acked)
	}
	handle := messages[0].(map[string]any)["ReceiptHandle"]
	deleted := c.do("DeleteMessageBatch", fmt.Sprintf(`{"QueueUrl":"jobs","Entries":[{"Id":"a","ReceiptHandle":%q},{"Id":"b","ReceiptHandle":"?"}]}`, handle))
	if len(deleted["Successful"].([]any)) != 1 || deleted["Failed"].([]any)[0].(map[string]any)["Code"] != "ReceiptHandleIsInvalid" {
		t.Errorf("%v", deleted)
	}
	for want, entries := range map[string]string{
		"EmptyBatchRequest":            ``,
		"BatchEntryIdsNotDistinct":     `{"Id":"a","MessageBody":"1"},{"Id":"a","MessageBody":"1"}`,
		"InvalidBatchEntryId":          `{"Id":"","MessageBody":"1"}`,
		"TooManyEntriesInBatchRequest": strings.TrimSuffix(strings.Repeat(`{"Id":"a","MessageBody":"1"},`, 11), ","),
		"BatchRequestTooLong":          fmt.Sprintf(`{"Id":"a","MessageBody":%q},{"Id":"b","MessageBody":%[1]q}`, strings.Repeat("x", maxMessageBytes/2+1)),
	} {
		c.refused(want, "SendMessageBatch", `{"QueueUrl":"jobs","Entries":[`+entries+`]}`)
	}
}

func TestCreateAgain(t *testing.T) {
	c := newClient(t, newCluster())
	c.do("CreateQueue", `{"QueueName":"jobs","Attributes":{"VisibilityTimeout":"60","DelaySeconds":"5"},"tags":{"a":"b"}}`)
	c.do("CreateQueue", `{"QueueName":"jobs","Attributes":{"VisibilityTimeout":"60","ReceiveMessageWaitTimeSeconds":"0"}}`)
	c.do("CreateQueue", `{"QueueName":"jobs"}`)
	c.refused("QueueNameExists", "CreateQueue", `{"QueueName":"jobs","Attributes":{"VisibilityTimeout":"61"}}`)
	c.refused("QueueNameExists", "CreateQueue", `{"QueueName":"jobs","Attributes":{"DelaySeconds":"0"}}`)
	c.refused("InvalidParameterValueException", "CreateQueue", `{"QueueName":"jobs.fifo"}`)
	c.refused("InvalidParameterValueException", "CreateQueue", `{"QueueName":"my.jobs"}`)
	c.refused("InvalidParameterValueException", "CreateQueue", `{"QueueName":"new","Attributes":{"FifoQueue":"true"}}`)
	c.refused("InvalidAttributeName", "CreateQueue", `{"QueueName":"new","Attributes":{"FifoQueue":"false"}}`)
	// The node that created it died before the group read it.
	c.cluster.queues["jobs"].subscribed = false
	c.do("CreateQueue", `{"QueueName":"jobs"}`)
	if !c.cluster.queues["jobs"].subscribed {
		t.Error("half a queue stays half a queue")
	}
	if tags := c.do("ListQueueTags", `{"QueueUrl":"jobs"}`)["Tags"]; fmt.Sprint(tags) != "map[a:b]" {
		t.Errorf("tags %v", tags)
	}
}

func TestQueueAttributes(t *testing.T) {
	c := newClient(t, newCluster())
	c.do("CreateQueue", `{"QueueName":"jobs"}`)
	c.do("CreateQueue", `{"QueueName":"dead","Attributes":{"RedriveAllowPolicy":"{\"redrivePermission\":\"byQueue\",\"sourceQueueArns\":[\"arn:aws:sqs:x:1:jobs\"]}"}}`)
	defaults := c.do("GetQueueAttributes", `{"QueueUrl":"jobs","AttributeNames":["All"]}`)["Attributes"].(map[string]any)
	for name, want := range map[string]string{
		"VisibilityTimeout": "30", "MessageRetentionPeriod": "345600", "DelaySeconds": "0", "MaximumMessageSize": "1048576",
		"ReceiveMessageWaitTimeSeconds": "0", "QueueArn": "arn:aws:sqs:us-east-1:000000000000:jobs", "ApproximateNumberOfMessages": "0",
	} {
		if defaults[name] != want {
			t.Errorf("%s is %v, want %s", name, defaults[name], want)
		}
	}
	if _, ok := defaults["RedrivePolicy"]; ok {
		t.Error("there is a RedrivePolicy")
	}
	policy := `{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:dead","maxReceiveCount":3}`
	all := map[string]string{
		"VisibilityTimeout": "43200", "MessageRetentionPeriod": "60", "DelaySeconds": "900", "MaximumMessageSize": "1024", "ReceiveMessageWaitTimeSeconds": "20", "RedrivePolicy": policy,
	}
	text, _ := json.Marshal(all, json.Deterministic(true))
	c.do("SetQueueAttributes", `{"QueueUrl":"jobs","Attributes":`+string(text)+`}`)
	names := `"VisibilityTimeout","MessageRetentionPeriod","DelaySeconds","MaximumMessageSize","ReceiveMessageWaitTimeSeconds","RedrivePolicy"`
	if got, _ := json.Marshal(
		c.do("GetQueueAttributes", `{"QueueUrl":"jobs","AttributeNames":[`+names+`]}`)["Attributes"],
		json.Deterministic(true),
	); string(
		got,
	) != string(
		text,
	) {
		t.Errorf("attributes %s, want %s", got, text)
	}
	if got := c.cluster.groups["jobs"]; got[queue.ConfigDeadLetters] != "dead" || got[queue.ConfigMaxDeliveries] != "3" || got[queue.ConfigVisibility] != "43200000" {
		t.Errorf("configs of the group %v", got)
	}
	if sources := c.do("ListDeadLetterSourceQueues", `{"QueueUrl":"dead"}`)["queueUrls"]; fmt.Sprint(sources) != "[http://queues.example:9324/000000000000/jobs]" {
		t.Errorf("sources %v", sources)
	}
	c.refused("InvalidParameterValueException", "SendMessage", `{"QueueUrl":"jobs","MessageBody":"`+strings.Repeat("x", 1025)+`"}`)
	for _, group := range []string{"a b", strings.Repeat("g", 129)} {
		c.refused("InvalidParameterValueException", "SendMessage", `{"QueueUrl":"jobs","MessageBody":"x","MessageGroupId":"`+group+`"}`)
	}
	c.do("SetQueueAttributes", `{"QueueUrl":"jobs","Attributes":{"RedrivePolicy":""}}`)
	if got := c.cluster.groups["jobs"]; got[queue.ConfigDeadLetters] != "" || got[queue.ConfigMaxDeliveries] != "32767" {
		t.Errorf("without a policy the group has %v", got)
	}
	for _, wrong := range []struct{ want, name, value string }{
		{"InvalidAttributeValue", "VisibilityTimeout", "43201"},
		{"InvalidAttributeValue", "MessageRetentionPeriod", "59"},
		{"InvalidAttributeValue", "DelaySeconds", "x"},
		{"InvalidAttributeValue", "SqsManagedSseEnabled", "true"},
		{"InvalidAttributeValue", "Policy", "{}"},
		{"InvalidAttributeName", "Nonsense", "1"},
		{"InvalidParameterValueException", "RedrivePolicy", "x"},
		{"InvalidParameterValueException", "RedrivePolicy", strings.Replace(policy, ":3", ":1001", 1)},
		{"InvalidParameterValueException", "RedrivePolicy", strings.Replace(policy, ":dead", ":missing", 1)},
		{"InvalidParameterValueException", "RedrivePolicy", strings.Replace(policy, ":dead", ":jobs", 1)},
		{"InvalidParameterValueException", "RedriveAllowPolicy", `{"redrivePermission":"byQueue"}`},
	} {
		c.refused(wrong.want, "SetQueueAttributes", fmt.Sprintf(`{"QueueUrl":"jobs","Attributes":{%q:%q}}`, wrong.name, wrong.value))
	}
	c.do("CreateQueue", `{"QueueName":"stranger"}`)
	c.refused("InvalidParameterValueException", "SetQueueAttributes", fmt.Sprintf(`{"QueueUrl":"stranger","Attributes":{"RedrivePolicy":%q}}`, policy))
	c.refused("InvalidAttributeName", "GetQueueAttributes", `{"QueueUrl":"jobs","AttributeNames":["Nonsense"]}`)
}

func TestPages(t *testing.T) {
	c := newClient(t, newCluster())
	for _, name := range []string{"a1", "a2", "a3", "b"} {
		c.do("CreateQueue", `{"QueueName":"`+name+`"}`)
	}
	var got []string
	for token := ""; len(got) < 10; {
		page := c.do("ListQueues", `{"QueueNamePrefix":"a","MaxResults":2,"NextToken":"`+token+`"}`)
		for _, url := range page["QueueUrls"].([]any) {
			got = append(got, queueName(url.(string)))
		}
		next, more := page["NextToken"].(string)
		if token = next; !more {
			break
		}
	}
	if fmt.Sprint(got) != "[a1 a2 a3]" {
		t.Errorf("%v", got)
	}
	c.refused("InvalidParameterValueException", "ListQueues", `{"MaxResults":1001}`)
	c.refused("InvalidParameterValueException", "ListQueues", `{"MaxResults":1,"NextToken":"?"}`)
}

// Messages of Kafka's clients can have any bytes.
func TestForeignRecords(t *testing.T) {
	c := newClient(t, newCluster())
	c.do("CreateQueue", `{"QueueName":"jobs"}`)
	c.cluster.Send(context.Background(), "jobs", &kgo.Record{Key: []byte{0xff}, Value: []byte{0, 1}, Headers: []kgo.RecordHeader{
		{Key: "raw", Value: []byte{0xff}}, {Key: "balsa.delay.ms", Value: []byte("1")}, {Key: "__dlq.errors.topic", Value: []byte("orders")}, {Key: "x.y", Value: []byte("z")},
	}}, &kgo.Record{})
	messages := c.do("ReceiveMessage", `{"QueueUrl":"jobs","MaxNumberOfMessages":2,"MessageAttributeNames":["raw"],"MessageSystemAttributeNames":["DeadLetterQueueSourceArn","MessageGroupId"]}`)["Messages"].([]any)
	m := messages[0].(map[string]any)
	if got := fmt.Sprintln(m["Body"], m["Attributes"], m["MessageAttributes"]); got != "AAE= map[DeadLetterQueueSourceArn:arn:aws:sqs:us-east-1:000000000000:orders] "+
		"map[balsa.encoding:map[DataType:String StringValue:base64] raw:map[BinaryValue:/w== DataType:Binary]]\n" {
		t.Errorf("%s", got)
	}
	if empty := messages[1].(map[string]any); empty["Body"] != "" {
		t.Errorf("%v", empty)
	}
}

func TestURLs(t *testing.T) {
	for _, c := range []struct{ host, proto, forwarded, want string }{
		{"localhost:9324", "", "", "http://localhost:9324/000000000000/q"},
		{"sqs", "https", "queues.example.org", "https://queues.example.org/000000000000/q"},
		{"[::1]:9324", "gopher", "a b", "http://[::1]:9324/000000000000/q"},
	} {
		r := httptest.NewRequest(http.MethodPost, "/", nil)
		r.Host = c.host
		r.Header.Set("X-Forwarded-Proto", c.proto)
		r.Header.Set("X-Forwarded-Host", c.forwarded)
		if got := queueURL(r, "q"); got != c.want || queueName(got) != "q" {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
