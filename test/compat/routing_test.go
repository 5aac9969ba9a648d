//go:build compat

package compat

import (
	"slices"
	"strings"

	"balsa/test/harness/sqsclient"
)

// routing has a queue with filters, one that subscribes to a topic, and one that deduplicates.
type routing struct{}

func newRouting(u *upgrade) routing {
	u.old("queue", "create", "filtered", "--filter", `{"type": ["invoice"]}`)
	u.old("queue", "create", "filtered", "--if-not-exists", "--group", "berlin", "--pattern", "de.berlin.#")
	u.old("topic", "create", "events", "--partitions", "1")
	u.old("queue", "create", "subscriber")
	u.old("queue", "subscribe", "subscriber", "--to", "events", "--filter", `{"type": ["invoice"]}`)
	u.old("queue", "create", "once", "--partitions", "1", "--deduplicate", "id", "--window", "1h")
	route(u, u.old, "before")
	return routing{}
}

// route sends messages that the rules take, and messages that they leave.
func route(u *upgrade, balsa func(...string) string, when string) {
	balsa("queue", "send", "filtered", "--header", "type=offer", "--key", "de.berlin.mitte", "offer "+when)
	balsa("queue", "send", "filtered", "--header", "type=invoice", "--key", "fr.lyon", "invoice "+when)
	balsa("produce", "events", u.file("offer-"+when, 1, 0), "--header", "type=offer")
	balsa("produce", "events", u.file("invoice-"+when, 1, 0), "--header", "type=invoice")
	balsa("queue", "send", "once", "--deduplication-id", "17", "17 "+when)
	balsa("queue", "send", "once", "--deduplication-id", when, when)
}

// goOn checks that the rules hold for old and new messages.
func (routing) goOn(u *upgrade) {
	route(u, u.new, "later")
	u.receives([]string{"filtered"}, "invoice before", "invoice later")
	u.receives([]string{"filtered", "--group", "berlin"}, "offer before", "offer later")
	u.receives([]string{"subscriber"}, "invoice-before-0:0", "invoice-later-0:0")
	u.receives([]string{"once"}, "17 before", "before", "later")
}

// receives checks the next messages of a queue. want is sorted.
func (u *upgrade) receives(from []string, want ...string) {
	u.Helper()
	var got []string
	for len(got) < len(want) {
		for line := range strings.Lines(u.new(append([]string{"queue", "receive", "--max", "9", "--ack", "--format", `%v\n`}, from...)...)) {
			got = append(got, strings.TrimSpace(line))
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		u.Errorf("%s: received %q, want %q", from, got, want)
	}
}

// sqsQueues are a FIFO queue and its dead-letter queue, made by a client of SQS. One message is in
// flight, and another one waits behind it.
type sqsQueues struct {
	attributes map[string]string
	inFlight   sqsMessage
	waiting    string // the id
}

type fields = map[string]any

type sqsMessage struct{ MessageID, Body, ReceiptHandle, MD5OfMessageAttributes string }

type sqsAnswer struct {
	sqsMessage
	Messages         []sqsMessage
	Attributes, Tags map[string]string
}

func newSQSQueues(u *upgrade) *sqsQueues {
	u.sqs("CreateQueue", fields{"QueueName": "failed.fifo", "Attributes": fields{"FifoQueue": "true"}})
	u.sqs("CreateQueue", fields{"QueueName": "mail.fifo", "tags": fields{"team": "shop"}, "Attributes": fields{
		"FifoQueue": "true", "ContentBasedDeduplication": "true", "VisibilityTimeout": "3600", "MessageRetentionPeriod": "86400",
		"RedrivePolicy": `{"deadLetterTargetArn": "arn:aws:sqs:us-east-1:000000000000:failed.fifo", "maxReceiveCount": 3}`,
	}})
	u.sendMail("first")
	q := &sqsQueues{inFlight: u.receiveMail()}
	q.waiting = u.sendMail("second").MessageID
	q.attributes = u.sqs("GetQueueAttributes", fields{"QueueUrl": "mail.fifo", "AttributeNames": []string{"All"}}).Attributes
	return q
}

func (q *sqsQueues) goOn(u *upgrade) {
	now := u.sqs("GetQueueAttributes", fields{"QueueUrl": "mail.fifo", "AttributeNames": []string{"All"}}).Attributes
	for name, value := range q.attributes {
		if now[name] != value {
			u.Errorf("the attribute %s is %q, was %q", name, now[name], value)
		}
	}
	if tags := u.sqs("ListQueueTags", fields{"QueueUrl": "mail.fifo"}).Tags; tags["team"] != "shop" || len(q.attributes) < 10 {
		u.Errorf("the tags are %v, the attributes were %v", tags, q.attributes)
	}
	repeated := u.sendMail("second")
	u.sqs("DeleteMessage", fields{"QueueUrl": "mail.fifo", "ReceiptHandle": q.inFlight.ReceiptHandle})
	got := u.receiveMail()
	if got.Body != "second" || got.MessageID != q.waiting || repeated.MessageID != q.waiting || got.MD5OfMessageAttributes != repeated.MD5OfMessageAttributes {
		u.Errorf("message %s is received as %+v, and repeated as %+v", q.waiting, got, repeated)
	}
}

func (u *upgrade) sendMail(body string) sqsMessage {
	return u.sqs("SendMessage", fields{
		"QueueUrl": "mail.fifo", "MessageBody": body, "MessageGroupId": "ada",
		"MessageAttributes": fields{"copies": fields{"DataType": "Number", "StringValue": "2"}},
	}).sqsMessage
}

func (u *upgrade) receiveMail() sqsMessage {
	u.Helper()
	got := u.sqs("ReceiveMessage", fields{"QueueUrl": "mail.fifo", "WaitTimeSeconds": 20, "MessageAttributeNames": []string{"All"}}).Messages
	if len(got) != 1 {
		u.Fatalf("received %v", got)
	}
	return got[0]
}

// sqs sends a request to the first node. A cluster without users needs no signature.
func (u *upgrade) sqs(action string, request fields) (answer sqsAnswer) {
	u.Helper()
	client := sqsclient.New(u.Cluster.Nodes[0].SQS).WithTimeout(timeout)
	defer client.Close()
	u.Must(client.Call(u.Context(), action, request, &answer))
	return answer
}
