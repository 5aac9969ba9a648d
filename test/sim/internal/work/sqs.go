package work

import (
	"context"
	"math/rand/v2"
	"net"
	"strconv"
	"time"

	"balsa/protocol/rules/priority"
	"balsa/server/platform"
	"balsa/test/harness/sqsclient"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
)

func (c *Client) sqs(dial platform.Dial) *sqsclient.Client {
	var nodes []string
	for _, n := range c.Cluster.Nodes() {
		nodes = append(nodes, n.SQS)
	}
	client := sqsclient.New(nodes...).WithDialer(dial)
	if c.Plan.Calm() {
		return client.WithTimeout(time.Minute) // as the SDKs wait; hand-overs to and fro may delay a call
	}
	return client
}

// sendBySQS is a sender that repeats no request by itself.
func (q *queueWork) sendBySQS(c *Client) {
	client := c.sqs(c.dial)
	defer client.Close()
	var e history.Event
	for c.next() {
		request := sqsclient.Fields{"QueueUrl": q.Topic}
		attributes := sqsclient.Fields{}
		if q.Kind == plan.FIFO {
			e = q.newMessage(c, e)
			request["MessageDeduplicationId"] = e.ID
		} else if e = q.newMessage(c, history.Event{}); e.Span > longestDelay {
			attributes["balsa.delay.ms"] = textAttribute(strconv.FormatInt(e.Span.Milliseconds(), 10))
		} else if e.Span > 0 {
			request["DelaySeconds"] = int(e.Span.Seconds())
		}
		if e.Priority != priority.Normal {
			attributes[priority.Header] = textAttribute(e.Priority.String())
		}
		request["MessageBody"], request["MessageGroupId"] = string(history.Value(e.ID, 0)), e.Key
		attributes[labelHeader], request["MessageAttributes"] = textAttribute(e.Label), attributes
		var answer struct{ SequenceNumber, MessageID string }
		call := c.begin(e)
		err := client.Call(c.Ctx, "SendMessage", request, &answer)
		if sqsclient.Refused(err) {
			err = refusal{err}
		}
		c.History.Update(call.number, func(e *history.Event) { e.MessageID = answer.MessageID })
		c.done(call.stored(0, offsetOf(answer.SequenceNumber), err))
	}
}

func textAttribute(value string) sqsclient.Fields {
	return sqsclient.Fields{"DataType": "String", "StringValue": value}
}

// offsetOf returns the offset in a sequence number, or -1. Only FIFO queues have them.
func offsetOf(sequenceNumber string) int64 {
	offset, err := strconv.ParseInt(sequenceNumber, 10, 64)
	if err != nil {
		return -1
	}
	return offset
}

// sqsReceiver is a worker of SQS.
type sqsReceiver struct {
	client *Client
	sqs    *sqsclient.Client
}

func newSQSReceiver(c *Client) receiver { return &sqsReceiver{c, c.sqs(c.dial)} }

func (d *sqsReceiver) receive(limit int, wait time.Duration) (deliveries []delivery, err error) {
	c := d.client
	var answer struct {
		Messages []struct {
			Body, ReceiptHandle, MessageID string
			Attributes                     map[string]string
		}
	}
	request := sqsclient.Fields{
		"QueueUrl": c.Topic, "MaxNumberOfMessages": limit, "WaitTimeSeconds": int(wait.Seconds()), "MessageSystemAttributeNames": []string{"All"},
	}
	if wait > 0 && rand.IntN(2) == 0 {
		impatient := c.sqs(c.dialImpatiently)
		_ = impatient.Call(c.Ctx, "ReceiveMessage", request, &answer)
		impatient.Close()
	} else {
		err = d.sqs.Call(c.Ctx, "ReceiveMessage", request, &answer)
	}
	// Calls share their requests to the leader. So a lock can be older than the call, by as much as
	// a fault delays the leader's answer.
	begin, end := longAgo, c.History.Now()
	if c.Plan.Calm() {
		begin = end - visibility/2
	}
	for _, m := range answer.Messages {
		count, _ := strconv.Atoi(m.Attributes["ApproximateReceiveCount"])
		deliveries = append(deliveries, delivery{history.Event{
			Op: history.Receive, Begin: begin, End: end, Span: visibility, Group: c.Topic, Count: count,
			MessageID: m.MessageID,
			ID:        history.IDOf([]byte(m.Body)), Key: m.Attributes["MessageGroupId"], Offset: offsetOf(m.Attributes["SequenceNumber"]),
		}, m.ReceiptHandle})
	}
	return deliveries, err
}

// dialImpatiently returns a connection that hangs up soon. It only stops writing, so an answer that
// is under way still arrives.
func (c *Client) dialImpatiently(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := c.dial(ctx, network, address)
	if err == nil {
		time.AfterFunc(time.Millisecond+rand.N(c.Pace), func() { _ = conn.(interface{ CloseWrite() error }).CloseWrite() })
	}
	return conn, err
}

func (d *sqsReceiver) acknowledge(op history.Op, span time.Duration, deliveries []delivery) (results []error) {
	for _, m := range deliveries {
		results = append(results, d.acknowledgeOne(d.client.Ctx, op, span, m))
	}
	return results
}

func (d *sqsReceiver) acknowledgeOne(ctx context.Context, op history.Op, span time.Duration, m delivery) error {
	c := d.client
	request := sqsclient.Fields{"QueueUrl": c.Topic, "ReceiptHandle": m.handle}
	if op != history.Accept {
		request["VisibilityTimeout"] = int(span.Seconds())
		return d.sqs.Call(ctx, "ChangeMessageVisibility", request, nil)
	}
	err := d.sqs.Call(ctx, "DeleteMessage", request, nil)
	if err == nil && c.Kind != plan.FIFO && c.History.Now() > m.Begin+visibility {
		return errNoAnswer // in a standard queue, a late call succeeds in any case
	}
	return err
}

func (d *sqsReceiver) can(op history.Op) bool { return op != history.Reject }

func (d *sqsReceiver) close() { d.sqs.Close() }
