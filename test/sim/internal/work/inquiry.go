package work

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/test/harness/sqsclient"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
)

// inquiryPace is the time between two rounds of questions.
const inquiryPace = 400 * time.Millisecond

// inquiry asks one node about things that the rest of the cluster has created.
type inquiry struct {
	*Client
	name   string // of a queue and of a consumer group
	node   Node
	broker kmsg.Requestor
	sqs    *sqsclient.Client
}

// Inquire creates a queue and a group while a fault keeps a node from the others. Then it asks that
// node about them until ctx ends, and records each denial.
func (c *Client) Inquire(ctx context.Context, node Node, name string) {
	kafka := c.connect(kgo.SeedBrokers(node.Kafka))
	defer kafka.Close()
	q := &inquiry{c, name, node, kafka.SeedBrokers()[0], sqsclient.New(node.SQS).WithDialer(c.dial)}
	defer q.sqs.Close()
	if c.Plan.Nodes >= 3 && !c.Plan.Has(plan.RemoveNode) && !c.Plan.Has(plan.LoseDisk) {
		c.note(history.Event{Op: history.Create, ID: otherBrokers, Offset: -1})
	}
	if !q.create(ctx) {
		return
	}
	for ctx.Err() == nil && c.sleep(inquiryPace) {
		q.ask(ctx, "queue "+name, "Metadata", q.deniesTopic)
		q.ask(ctx, "queue "+name, "a list of topics", q.omitsTopic)
		q.ask(ctx, "queue "+name, "DescribeConfigs", q.deniesConfigs)
		if !c.Plan.Settings.ACLs { // SQS would ask for an access key
			q.ask(ctx, "queue "+name, "GetQueueUrl", q.deniesQueue)
		}
		q.ask(ctx, "group "+name, "DescribeGroups", q.deniesGroup)
		q.ask(ctx, otherBrokers, "Metadata", q.deniesBrokers)
	}
}

const otherBrokers = "the other brokers"

func (q *inquiry) create(ctx context.Context) bool {
	call := q.begin(history.Event{Op: history.Create, ID: "queue " + q.name, Offset: -1})
	configs := pointers(map[string]string{"cleanup.policy": "ack"})
	_, err := q.Admin().CreateTopic(ctx, 1, int16(q.Plan.Replicas), configs, q.name)
	if call.end(err) != nil {
		return false
	}
	call = q.begin(history.Event{Op: history.Create, ID: "group " + q.name, Offset: -1})
	var offsets kadm.Offsets
	offsets.AddOffset(q.name, 0, 0, -1)
	limited, cancel := context.WithTimeout(ctx, 2*time.Second) // the queue alone will do
	defer cancel()
	_ = call.end(q.Admin().CommitAllOffsets(limited, q.name, offsets))
	return true
}

// ask records a denial. An error is a right answer.
func (q *inquiry) ask(ctx context.Context, about, by string, denies func(context.Context) bool) {
	e := history.Event{Op: history.Deny, ID: about, Label: by, Key: fmt.Sprint("node ", q.node.ID), Offset: -1}
	if e.Begin = q.History.Now(); denies(ctx) {
		q.note(e)
	}
}

func (q *inquiry) deniesTopic(ctx context.Context) bool {
	resp, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &q.name}}}).RequestWith(ctx, q.broker)
	return err == nil && resp.Topics[0].ErrorCode == kerr.UnknownTopicOrPartition.Code
}

// omitsTopic accepts a list without a controller: that is how Metadata says that it may be old.
func (q *inquiry) omitsTopic(ctx context.Context) bool {
	resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, q.broker)
	return err == nil && resp.ControllerID >= 0 &&
		!slices.ContainsFunc(resp.Topics, func(t kmsg.MetadataResponseTopic) bool { return *t.Topic == q.name })
}

func (q *inquiry) deniesBrokers(ctx context.Context) bool {
	resp, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(ctx, q.broker)
	return err == nil && len(resp.Brokers) < 2
}

func (q *inquiry) deniesConfigs(ctx context.Context) bool {
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: q.name}}
	resp, err := req.RequestWith(ctx, q.broker)
	return err == nil && resp.Resources[0].ErrorCode == kerr.UnknownTopicOrPartition.Code
}

func (q *inquiry) deniesQueue(ctx context.Context) bool {
	err := q.sqs.Call(ctx, "GetQueueUrl", sqsclient.Fields{"QueueName": q.name}, &struct{}{})
	_, answered := errors.AsType[*sqsclient.Error](err)
	return answered && sqsclient.Refused(err)
}

func (q *inquiry) deniesGroup(ctx context.Context) bool {
	resp, err := (&kmsg.DescribeGroupsRequest{Groups: []string{q.name}}).RequestWith(ctx, q.broker)
	return err == nil && resp.Groups[0].ErrorCode == kerr.GroupIDNotFound.Code
}
