//go:build e2e

package e2e

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/acl"
	"balsa/protocol/queue"
	"balsa/server/access"
	"balsa/server/config"
	"balsa/server/kafka/gateway"
)

// subscriber is a queue that subscribes to the topic orders.
type subscriber struct {
	t      *testing.T
	ctx    context.Context //nolint:containedctx // of one test
	queues *queue.Queues
	name   string
}

// receive returns the values of messages in the order of the alphabet, and acknowledges them.
func (s *subscriber) receive(n int) string {
	s.t.Helper()
	var values []string
	for len(values) < n {
		messages, err := s.queues.Receive(s.ctx, s.name, queue.ReceiveOptions{Max: n - len(values), Wait: 20 * time.Second})
		must(s.t, err)
		for _, m := range messages {
			values = append(values, string(m.Value))
			for _, err := range s.queues.Acknowledge(s.ctx, m.Receipt) {
				s.t.Error(err)
			}
		}
	}
	slices.Sort(values)
	return strings.Join(values, " ")
}

func (s *subscriber) want(what string, n int, want string) {
	s.t.Helper()
	if got := s.receive(n); got != want {
		s.t.Errorf("%s: received %q, want %q", what, got, want)
	}
}

func (s *subscriber) wantWaiting(what string, want int64) {
	s.t.Helper()
	stats, err := s.queues.Stats(s.ctx, s.name)
	must(s.t, err)
	if stats[0].Waiting != want {
		s.t.Errorf("%s: %d messages wait, want %d", what, stats[0].Waiting, want)
	}
}

// A queue gets its own messages and those of a topic that match, from now on, also those of new
// partitions. The topic is an ordinary one, and nothing is copied.
func TestQueueSubscribesToTopic(t *testing.T) {
	t.Parallel()
	c := start(t, 1)
	createTopic(t, c, "orders", 1)
	producer, queues := client(t, c, kgo.RecordPartitioner(kgo.ManualPartitioner())), queue.New(client(t, c))
	ctx := within(t)
	send := func(topic string, partition int32, values ...string) {
		t.Helper()
		for _, value := range values {
			must(t, producer.ProduceSync(ctx, &kgo.Record{Topic: topic, Partition: partition, Key: []byte(value), Value: []byte(value)}).FirstErr())
		}
	}
	send("orders", 0, "eu.0")
	berlin, all := &subscriber{t, ctx, queues, "berlin"}, &subscriber{t, ctx, queues, "all"}
	for _, s := range []queue.Subscription{{Queue: "berlin", Topic: "orders", Filter: `{"$key": [{"prefix": "eu"}]}`}, {Queue: "all", Topic: "orders", FromStart: true}} {
		_, err := queues.Create(ctx, queue.Spec{Name: s.Queue, Partitions: 1})
		must(t, err)
		must(t, queues.AddSubscription(ctx, s))
	}
	send("orders", 0, "eu.1", "us.1")
	send("berlin", 0, "own")
	berlin.wantWaiting("before", 2)
	berlin.want("two topics", 2, "eu.1 own")
	all.want("from the start", 3, "eu.0 eu.1 us.1")

	// A worker that waits learns of new partitions.
	received := make(chan string)
	go func() { received <- berlin.receive(1) }()
	_, err := kadm.NewClient(producer).CreatePartitions(ctx, 1, "orders")
	must(t, err)
	producer = client(t, c, kgo.RecordPartitioner(kgo.ManualPartitioner())) // the old one does not know it
	send("orders", 1, "eu.2")
	if got := <-received; got != "eu.2" {
		t.Errorf("received %q from a new partition", got)
	}

	// A dead letter goes back to the queue, not to the topic.
	send("orders", 0, "eu.3")
	messages, err := queues.Receive(ctx, "berlin", queue.ReceiveOptions{Wait: 20 * time.Second})
	must(t, err)
	queues.Reject(ctx, messages[0].Receipt)
	for moved := 0; moved == 0; { // the dead letter is written after the answer
		report, err := queues.Redrive(ctx, "berlin", queue.RedriveOptions{})
		must(t, err)
		moved = report.Moved
	}
	berlin.want("redriven", 1, "eu.3")
	all.want("sent once", 2, "eu.2 eu.3")

	send("orders", 0, "eu.4")
	_, err = queues.Purge(ctx, "berlin")
	must(t, err)
	berlin.wantWaiting("purged", 0)
	send("orders", 0, "eu.5")
	must(t, queues.RemoveSubscription(ctx, "berlin", "orders"))
	berlin.wantWaiting("unsubscribed", 0)
	all.want("not purged", 2, "eu.4 eu.5")
	if err := queues.RemoveSubscription(ctx, "berlin", "orders"); !errors.As(err, new(*queue.NoSubscriptionError)) {
		t.Errorf("unsubscribe twice: %v", err)
	}

	// A queue can be deleted although its group reads a topic that stays, and a new one gets nothing of it.
	_, err = queues.Delete(ctx, "all", true)
	must(t, err)
	_, err = queues.Create(ctx, queue.Spec{Name: "all", Partitions: 1})
	must(t, err)
	all.wantWaiting("created again", 0)
	if subscriptions, err := queues.Subscriptions(ctx, "all", "berlin"); err != nil || len(subscriptions) > 0 {
		t.Errorf("subscriptions %v, %v", subscriptions, err)
	}
}

// A worker that may read, but not see configs, gets the messages of subscriptions as well.
func TestSubscriptionsOfReaders(t *testing.T) {
	t.Parallel()
	broker := inProcess(t, 1, func(c *config.Config) { c.Authorize, c.SuperUsers = true, []string{"User:admin"} })[0]
	client := func(user string) *gateway.Client {
		return broker.Client(access.Caller{Principal: acl.User(user), Host: "/127.0.0.1", ClientID: "worker"})
	}
	ctx, admin := within(t), queue.New(client("admin"))
	for _, name := range []string{"jobs", "events"} {
		_, err := admin.Create(ctx, queue.Spec{Name: name, NoDeadLetters: true})
		must(t, err)
	}
	must(t, admin.AddSubscription(ctx, queue.Subscription{Queue: "jobs", Topic: "events"}))
	must(t, admin.Send(ctx, "events", &kgo.Record{Value: []byte("news")}).FirstErr())
	allow := kmsg.NewPtrCreateACLsRequest()
	for _, a := range []struct {
		user, name string
		kind       kmsg.ACLResourceType
		operation  kmsg.ACLOperation
	}{
		{"bob", "jobs", kmsg.ACLResourceTypeGroup, kmsg.ACLOperationRead},
		{"bob", "*", kmsg.ACLResourceTypeTopic, kmsg.ACLOperationRead},
		{"eve", "jobs", kmsg.ACLResourceTypeGroup, kmsg.ACLOperationRead},
		{"eve", "jobs", kmsg.ACLResourceTypeTopic, kmsg.ACLOperationRead},
		{"eve", "*", kmsg.ACLResourceTypeTopic, kmsg.ACLOperationDescribe},
	} {
		c := kmsg.NewCreateACLsRequestCreation()
		c.ResourceType, c.ResourceName, c.ResourcePatternType = a.kind, a.name, kmsg.ACLResourcePatternTypeLiteral
		c.Principal, c.Host, c.Operation, c.PermissionType = "User:"+a.user, "*", a.operation, kmsg.ACLPermissionTypeAllow
		allow.Creations = append(allow.Creations, c)
	}
	_, err := client("admin").Request(ctx, allow)
	must(t, err)
	if messages, err := queue.New(client("eve")).Receive(ctx, "jobs", queue.ReceiveOptions{Wait: time.Second}); len(messages) > 0 || err != nil {
		t.Errorf("a worker that may read only the queue: %d messages, %v", len(messages), err)
	}
	bob := &subscriber{t, ctx, queue.New(client("bob")), "jobs"}
	bob.want("a worker with the right to read", 1, "news")
}

// A client remembers the coordinator of a group. It finds another one when that has moved.
func TestSubscribeAfterTheCoordinatorMoved(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	createTopic(t, c, "first", 1)
	createTopic(t, c, "second", 1)
	adm := admin(t, c)
	coordinator := func() int32 { return adm.FindGroupCoordinators(within(t), "workers")["workers"].NodeID }
	// On a busy machine, another replica may win the first election.
	eventually(t, "all coordinators are the preferred ones", func() bool {
		md, err := adm.Metadata(within(t), "__consumer_offsets")
		must(t, err)
		partitions := md.Topics["__consumer_offsets"].Partitions
		for _, p := range partitions {
			if p.Leader != p.Replicas[0] {
				return false
			}
		}
		return len(partitions) > 0
	})
	preferred := coordinator()
	must(t, c.Node(preferred).Kill())
	queues := queue.New(client(t, c))
	must(t, queues.Subscribe(within(t), "workers", "first"))
	must(t, c.Restore(within(t), c.Node(preferred)))
	eventually(t, "the coordinator is the preferred one again", func() bool { return coordinator() == preferred })
	must(t, queues.Subscribe(within(t), "workers", "second"))
}
