//go:build e2e

package commands

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/amqp"
	"balsa/protocol/client/operator"
	"balsa/protocol/queue"
	"balsa/test/harness/amqpclient"
)

// uncutMethods are the methods of queue.Queues that need no row. The first paragraph only reads. The
// second sends, receives or acknowledges messages, with a result for each.
const uncutMethods = `
	CheckDelay DeadLetters Describe DescribeDecided Differences Exists Find FindIDs FindMessageIDs
	Ineffective Inspect LastTick Limits List Names Peek Purgeable Reads Schedule Schedules Settings
	Setup Stats Stored Subscriptions Supported Validate

	Acknowledge Extend Fail Join Receive Reject Release RunSchedule Send SendBlocking Settle`

const cutLetters = "jobs" + queue.DeadLetterSuffix

var (
	cutSubscription = queue.Subscription{Queue: "jobs", Topic: "events", FromStart: true}
	cutLimit        = queue.Limit{Key: "k", PerKey: "2", Rate: "10/1s"}
)

// cutOperations returns the rows of TestCut. A command or a page of the console needs its own row only
// if it makes several changing calls, or is repeated in its own way.
func cutOperations() []cutOperation {
	type values = map[string]string
	const (
		gone       = `(?i)not.?found|not.?exist`
		url        = `"QueueUrl":"http://` + cutSQS + `/000000000000/jobs"`
		arn        = "arn:aws:sqs:us-east-1:000000000000:" + cutLetters
		attributes = `"Attributes":{"VisibilityTimeout":"90","DelaySeconds":"5",` +
			`"RedrivePolicy":"{\"maxReceiveCount\":3,\"deadLetterTargetArn\":\"` + arn + `\"}"}`
	)
	var (
		goodTopic, badTopic = values{queue.ConfigDelay: "5000"}, values{queue.ConfigDelay: "x"}
		goodGroup, badGroup = values{queue.ConfigVisibility: "45000"}, values{queue.ConfigVisibility: "x"}

		groups  = []string{"a", "b"}
		declare = &amqp.QueueDeclare{Queue: "jobs", Durable: true}
		remove  = &amqp.QueueDelete{Queue: "jobs"}

		plain      = withJobs(queue.Spec{Visibility: time.Minute})
		bare       = withJobs(queue.Spec{Visibility: time.Minute, NoDeadLetters: true})
		fanOut     = withJobs(queue.Spec{Visibility: time.Minute, NoDeadLetters: true, Groups: groups})
		dead       = cutSteps(plain, withDeadLetters)
		full       = cutSteps(dead, withFullQueue)
		scheduled  = cutSteps(bare, withSchedule)
		subscribed = cutSteps(bare, withStream, withSubscription)
		declared   = cutSteps(byAMQP(declare, amqpclient.Bind("amq.direct", "jobs", "k")), withProgress("jobs"))
	)
	return []cutOperation{
		{name: "Create", run: cutCreate(queue.Spec{Visibility: time.Minute, MaxDeliveries: 3, Fair: true})},
		{name: "Create fan-out", run: cutCreate(queue.Spec{Groups: groups, Partitions: 2, Ordered: true})},
		{name: "Create with invalid group config", refused: true, run: cutCreate(queue.Spec{GroupConfigs: badGroup})},
		{name: "Create with invalid topic config", refused: true, run: cutCreate(queue.Spec{Configs: badTopic})},
		{name: "Create with invalid dead letters", refused: true, run: cutCreate(queue.Spec{DeadLetters: "a b"})},
		{name: "Create existing", given: plain, refused: true, run: cutCreate(queue.Spec{MaxDeliveries: 3})},
		{name: "Change", given: plain, run: cutChange(values{"visibility": "2m", "ttl": "24h"})},
		{
			name: "Change to invalid value", given: plain, refused: true,
			run: cutChange(values{"max-in-flight": "2000000000", "ttl": "24h"}),
		},
		{name: "Configure", given: plain, run: cutConfigure(goodTopic, goodGroup)},
		{name: "Configure invalid group", given: plain, refused: true, run: cutConfigure(goodTopic, badGroup)},
		{name: "Configure invalid topic", given: plain, refused: true, run: cutConfigure(badTopic, goodGroup)},
		{
			name: "Delete", given: cutSteps(plain, withSchedule), atomic: true, deletes: true, done: gone,
			run: cutDelete(false),
		},
		{name: "Delete fan-out", given: fanOut, atomic: true, deletes: true, done: gone, run: cutDelete(false)},
		{name: "Delete with dead letters", given: dead, atomic: true, deletes: true, done: gone, run: cutDelete(true)},
		{
			name: "Delete keeping dead letters", given: dead, atomic: true, deletes: true, done: gone,
			run: cutDelete(false),
		},
		{name: "Delete with subscription", given: subscribed, deletes: true, done: gone, run: cutDelete(false)},
		{
			name: "Delete with member", given: cutSteps(fanOut, withMember("b", "jobs")), refused: true,
			run: cutDelete(true),
		},
		{
			name:  "Delete with member at dead letters",
			given: cutSteps(dead, withMember(cutLetters, cutLetters)), refused: true,
			run: cutDelete(true),
		},
		{
			name: "Drop", given: fanOut, atomic: true, deletes: true, done: gone,
			run: func(n *cutNode) error { return n.app().Drop(n.ctx, "jobs") },
		},
		{name: "Purge", given: fanOut, run: func(n *cutNode) error { return errorOf(n.app().Purge(n.ctx, "jobs")) }},
		{
			name: "Purge with subscription", given: subscribed,
			run: func(n *cutNode) error { return errorOf(n.app().Purge(n.ctx, "jobs")) },
		},
		{
			name:  "Purge with subscription and member",
			given: cutSteps(subscribed, withMember("jobs", "jobs")), refused: true,
			run: func(n *cutNode) error { return errorOf(n.app().Purge(n.ctx, "jobs")) },
		},
		{
			name: "PurgeWaiting", given: bare,
			run: func(n *cutNode) error { return errorOf(n.app().PurgeWaiting(n.ctx, "jobs")) },
		},
		{
			name: "Subscribe", given: bare,
			run: func(n *cutNode) error { return n.app().Subscribe(n.ctx, "late", "jobs") },
		},
		{
			name: "AddSubscription", given: cutSteps(bare, withStream),
			run: func(n *cutNode) error { return n.app().AddSubscription(n.ctx, cutSubscription) },
		},
		{
			name: "AddSubscription with invalid filter", given: cutSteps(bare, withStream), refused: true,
			run: func(n *cutNode) error {
				return n.app().AddSubscription(n.ctx, queue.Subscription{Queue: "jobs", Topic: "events", Filter: "{"})
			},
		},
		{
			name: "RemoveSubscription", given: subscribed, done: "not subscribe|no subscription",
			run: func(n *cutNode) error { return n.app().RemoveSubscription(n.ctx, "jobs", "events") },
		},
		{
			name:  "RemoveSubscription with member",
			given: cutSteps(subscribed, withMember("jobs", "jobs")), refused: true,
			run: func(n *cutNode) error { return n.app().RemoveSubscription(n.ctx, "jobs", "events") },
		},
		{
			name: "Pause", given: fanOut, atomic: true,
			run: func(n *cutNode) error { return errorOf(n.app().Pause(n.ctx, "jobs", "")) },
		},
		{
			name: "Resume", given: cutSteps(fanOut, withPause), atomic: true,
			run: func(n *cutNode) error { return errorOf(n.app().Resume(n.ctx, "jobs", "")) },
		},
		{
			name: "SetLimit", given: fanOut, atomic: true,
			run: func(n *cutNode) error { return n.app().SetLimit(n.ctx, "jobs", cutLimit) },
		},
		{
			name: "SetLimit to invalid rate", given: fanOut, refused: true,
			run: func(n *cutNode) error { return n.app().SetLimit(n.ctx, "jobs", queue.Limit{PerKey: "2", Rate: "x"}) },
		},
		{
			name: "ResetLimit", given: cutSteps(fanOut, withLimit), atomic: true,
			run: func(n *cutNode) error { return n.app().ResetLimit(n.ctx, "jobs", "", cutLimit.Key) },
		},
		{name: "Cancel", given: fanOut, done: "cancelled before", run: cutMessage((*queue.Queues).Cancel)},
		{name: "CancelRunning", given: fanOut, done: "cancelled", run: cutMessage((*queue.Queues).CancelRunning)},
		{name: "Promote", given: withDelayedJob, run: cutMessage((*queue.Queues).Promote)},
		{name: "Redrive", given: dead, resends: true, run: cutRedrive(queue.RedriveOptions{})},
		{
			name:  "Redrive with deduplication",
			given: cutSteps(withJobs(queue.Spec{Deduplicate: queue.DeduplicateContent}), withDeadLetters),
			run:   cutRedrive(queue.RedriveOptions{}),
		},
		{name: "Redrive to full queue", given: full, refused: true, run: cutRedrive(queue.RedriveOptions{To: "full"})},
		{
			name: "Redrive to full queue that dead-letters its overflow", given: withOverflow, refused: true,
			run: cutRedrive(queue.RedriveOptions{}),
		},
		{
			name: "Redrive to missing queue", given: dead, refused: true,
			run: cutRedrive(queue.RedriveOptions{To: "none"}),
		},
		{
			name: "Adopt", given: plain, atomic: true,
			run: func(n *cutNode) error { return errorOf(n.app().Adopt(n.ctx, "jobs", "jobs")) },
		},
		{
			name: "AdoptHold", given: plain, atomic: true,
			run: func(n *cutNode) error { return n.app().AdoptHold(n.ctx, "jobs", "jobs") },
		},
		{
			name: "CreateSchedule", given: bare, atomic: true, done: "exists already",
			run: func(n *cutNode) error { return n.app().CreateSchedule(n.ctx, cutSchedule("0 0 1 6 *")) },
		},
		{
			name: "SetSchedule", given: scheduled, atomic: true,
			run: func(n *cutNode) error { return n.app().SetSchedule(n.ctx, cutSchedule("0 0 1 7 *")) },
		},
		{
			name: "SetSchedule to invalid line", given: scheduled, refused: true,
			run: func(n *cutNode) error { return n.app().SetSchedule(n.ctx, cutSchedule("x")) },
		},
		{
			name: "PauseSchedule", given: scheduled, atomic: true,
			run: func(n *cutNode) error { return n.app().PauseSchedule(n.ctx, "jobs", "yearly") },
		},
		{
			name: "ResumeSchedule", given: cutSteps(scheduled, withPausedSchedule), atomic: true,
			run: func(n *cutNode) error { return n.app().ResumeSchedule(n.ctx, "jobs", "yearly") },
		},
		{
			name: "DeleteSchedule", given: scheduled, atomic: true, done: gone,
			run: func(n *cutNode) error { return n.app().DeleteSchedule(n.ctx, "jobs", "yearly") },
		},

		{name: "command queue create", run: byCommand("queue create jobs --visibility 2m", "--if-not-exists")},
		{name: "command queue adopt", given: plain, partial: true, run: byCommand("queue adopt jobs jobs.dead")},
		{name: "command queue alter", given: bare, run: byCommand("queue alter jobs --dead-letters failed --ttl 1d")},
		{name: "command user adopt", given: cutSteps(declared, withSchedule), run: byCommand("user adopt root")},
		{name: "command group delete", given: fanOut, done: gone, run: byCommand("group delete b -y")},
		{
			name: "command group delete with member", given: cutSteps(fanOut, withMember("b", "jobs")), refused: true,
			run: byCommand("group delete b -y"),
		},
		{
			name: "command schedule alter", given: scheduled, atomic: true,
			run: byCommand("schedule alter yearly --queue jobs --message other"),
		},
		{
			name: "command schedule replace", given: scheduled, atomic: true,
			run: byCommand("schedule create yearly other --queue jobs --cron @yearly --replace"),
		},
		{
			name: "command topic alter", given: withStream, done: "has 2 partitions",
			run: byCommand("topic alter events --partitions 2 --config retention.ms=86400000"),
		},
		{
			name: "command topic alter to invalid size", given: withStream, refused: true,
			run: byCommand("topic alter events --partitions 2000000 --config retention.ms=86400000"),
		},
		{
			name: "command import rabbitmq", partial: true,
			run: byCommand("import rabbitmq testdata/cut_definitions.json"),
		},
		{
			name: "command restore", given: cutSteps(declared, withBackup, byAMQP(remove), withBackup),
			partial: true, done: "exists",
			run: func(n *cutNode) error {
				return byCommand("restore --running --topics jobs --timeout 10s --from " + n.archive)(n)
			},
		},

		{name: "console new queue", done: "exists", run: byConsole("/new/queue", "name=jobs&letters=on&visibility=2m")},
		{
			name: "console change settings", given: bare,
			run: byConsole("/queues/jobs/change", "visibility=2m&deduplicate=id"),
		},
		{name: "console delete user", given: withUser, done: gone, run: byConsole("/users/delete?name=ann", "x=1")},

		{
			name: "SQS CreateQueue", given: withLetterQueue,
			run: bySQS("CreateQueue", `"QueueName":"jobs","tags":{"a":"b"}`, attributes),
		},
		{
			name: "SQS CreateQueue without its dead letters", refused: true,
			run: bySQS("CreateQueue", `"QueueName":"jobs"`, attributes),
		},
		{
			name: "SQS SetQueueAttributes", given: cutSteps(bare, withLetterQueue),
			run: bySQS("SetQueueAttributes", url, attributes),
		},
		{
			name: "SQS SetQueueAttributes to invalid value", given: bare, refused: true,
			run: bySQS("SetQueueAttributes", url, `"Attributes":{"VisibilityTimeout":"90","DelaySeconds":"-1"}`),
		},
		{name: "SQS TagQueue", given: bare, atomic: true, run: bySQS("TagQueue", url, `"Tags":{"a":"b"}`)},
		{name: "SQS DeleteQueue", given: bare, atomic: true, deletes: true, done: gone, run: bySQS("DeleteQueue", url)},
		{name: "SQS PurgeQueue", given: bare, run: bySQS("PurgeQueue", url)},
		{name: "SQS move task", given: dead, resends: true, run: byMoveTask(arn)},
		{name: "SQS move task to full queue", given: withOverflow, refused: true, run: byMoveTask(arn)},

		{name: "AMQP declare", run: byAMQP(declare)},
		{
			name: "AMQP declare differently", given: declared, refused: true,
			run: byAMQP(&amqp.QueueDeclare{Queue: "jobs"}),
		},
		{name: "AMQP delete", given: declared, atomic: true, deletes: true, run: byAMQP(remove)},
		{name: "AMQP delete undeclared", given: bare, atomic: true, deletes: true, run: byAMQP(remove)},
		{
			name: "AMQP delete if empty", given: declared, refused: true,
			run: byAMQP(&amqp.QueueDelete{Queue: "jobs", IfEmpty: true}),
		},
		{name: "AMQP purge", given: declared, run: byAMQP(&amqp.QueuePurge{Queue: "jobs"})},
	}
}

func cutCreate(spec queue.Spec) cutStep {
	return func(n *cutNode) error {
		spec.Name, spec.IfNotExists = "jobs", n.repeated
		return errorOf(n.app().Create(n.ctx, spec))
	}
}

func cutChange(values map[string]string) cutStep {
	return func(n *cutNode) error {
		return errorOf(n.app().Change(n.ctx, queue.Change{Queue: "jobs", Values: values}))
	}
}

func cutConfigure(topic, group map[string]string) cutStep {
	return func(n *cutNode) error {
		return n.app().Configure(n.ctx, "jobs", queue.Settings{Topic: topic, Group: group})
	}
}

func cutDelete(letters bool) cutStep {
	return func(n *cutNode) error { return errorOf(n.app().Delete(n.ctx, "jobs", letters)) }
}

func cutRedrive(o queue.RedriveOptions) cutStep {
	return func(n *cutNode) error { return errorOf(n.app().Redrive(n.ctx, "jobs", o)) }
}

// cutCancel cancels the first job.
func cutMessage(change func(*queue.Queues, context.Context, ...queue.ID) ([]queue.Cancellation, error)) cutStep {
	return func(n *cutNode) error {
		results, err := change(n.app(), n.ctx, queue.ID{Queue: "jobs"})
		if err != nil {
			return err
		}
		return results[0].Err
	}
}

func cutSchedule(cron string) queue.Schedule {
	return queue.Schedule{Name: "yearly", Queue: "jobs", Cron: cron, Value: "tick"}
}

func cutSteps(steps ...cutStep) cutStep {
	return func(n *cutNode) error {
		for _, step := range steps {
			n.must(step(n))
		}
		return nil
	}
}

func (n *cutNode) send(topic string, jobs ...string) {
	for _, job := range jobs {
		n.must(n.root.Send(n.ctx, topic, kgo.StringRecord(job)).FirstErr())
	}
}

// work receives the jobs of a group. It accepts or rejects those that kinds names, and releases the rest.
func (n *cutNode) work(group string, kinds map[string]queue.Kind) {
	messages, err := n.root.Receive(n.ctx, "jobs", queue.ReceiveOptions{Group: group, Max: 10, Wait: time.Second})
	n.must(err)
	for _, m := range messages {
		kind, named := kinds[string(m.Value)]
		if !named {
			kind = queue.Release
		}
		delete(kinds, string(m.Value))
		n.must(n.root.Settle(n.ctx, kind, 0, m.Receipt)[m.Receipt])
	}
	if len(kinds) > 0 {
		n.Fatalf("group %s has not received %v", group, kinds)
	}
}

// withJobs creates the queue jobs, with the jobs of withProgress.
func withJobs(spec queue.Spec) cutStep {
	spec.Name = "jobs"
	groups := spec.Groups
	if groups == nil {
		groups = []string{"jobs"}
	}
	return cutSteps(func(n *cutNode) error { return errorOf(n.root.Create(n.ctx, spec)) }, withProgress(groups...))
}

// withProgress puts a finished job between two waiting ones. It stays in the log, so it returns if a
// group loses its progress.
func withProgress(groups ...string) cutStep {
	return func(n *cutNode) error {
		n.send("jobs", "first", "finished", "last")
		for _, group := range groups {
			n.work(group, map[string]queue.Kind{"finished": queue.Accept})
		}
		return nil
	}
}

func withDelayedJob(n *cutNode) error {
	n.must(errorOf(n.root.Create(n.ctx, queue.Spec{Name: "jobs", Groups: []string{"a", "b"}})))
	delay := []kgo.RecordHeader{queue.Delay(time.Hour)}
	return n.root.Send(n.ctx, "jobs", &kgo.Record{Value: []byte("later"), Headers: delay}).FirstErr()
}

func withDeadLetters(n *cutNode) error {
	n.send("jobs", "dead-1", "dead-2")
	n.work("jobs", map[string]queue.Kind{"dead-1": queue.Reject, "dead-2": queue.Reject})
	time.Sleep(time.Second) // the node writes them in the background
	return nil
}

func withBackup(*cutNode) error {
	time.Sleep(15 * time.Second) // on the simulated clock
	return nil
}

func withLetterQueue(n *cutNode) error {
	return errorOf(n.root.Create(n.ctx, queue.Spec{Name: cutLetters, NoDeadLetters: true}))
}

func withFullQueue(n *cutNode) error {
	n.must(byCommand("queue create full --no-dead-letters --max-messages 1 --overflow reject-publish")(n))
	n.send("full", "filler")
	return nil
}

// withOverflow fills the queue jobs. One more job becomes a dead letter.
func withOverflow(n *cutNode) error {
	n.must(byCommand("queue create jobs --max-messages 1 --overflow reject-publish-dlx")(n))
	n.send("jobs", "filler")
	n.root.Send(n.ctx, "jobs", kgo.StringRecord("overflow"))
	time.Sleep(time.Second) // on the simulated clock, for the dead letter
	return nil
}

func withStream(n *cutNode) error {
	n.ok(n.admin.CreateTopic(n.ctx, operator.TopicSpec{Partitions: 1, Replicas: 1}, "events"))
	n.send("events", "event", "finished-event")
	return nil
}

func withSubscription(n *cutNode) error {
	n.must(n.root.AddSubscription(n.ctx, cutSubscription))
	n.work("jobs", map[string]queue.Kind{"finished-event": queue.Accept})
	return nil
}

func withMember(group, topic string) cutStep {
	return func(n *cutNode) error {
		req := kmsg.NewPtrShareGroupHeartbeatRequest()
		req.GroupID, req.MemberID, req.SubscribedTopicNames = group, "worker", []string{topic}
		resp, err := req.RequestWith(n.ctx, n.admin.Client)
		n.must(err)
		return kerr.ErrorForCode(resp.ErrorCode)
	}
}

func withUser(n *cutNode) error {
	n.must(n.admin.SetPassword(n.ctx, "ann", cutPassword, true))
	right := cutACL(kmsg.ACLResourceTypeTopic, "jobs", kmsg.ACLOperationRead, true)
	right.Principal = "User:ann"
	return errorOf(n.admin.AddACLs(n.ctx, []acl.Binding{right}, false))
}

func withPause(n *cutNode) error          { return errorOf(n.root.Pause(n.ctx, "jobs", "")) }
func withLimit(n *cutNode) error          { return n.root.SetLimit(n.ctx, "jobs", cutLimit) }
func withSchedule(n *cutNode) error       { return n.root.CreateSchedule(n.ctx, cutSchedule("0 0 1 6 *")) }
func withPausedSchedule(n *cutNode) error { return n.root.PauseSchedule(n.ctx, "jobs", "yearly") }
