package server

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/amqp"
	"balsa/server/platform"
	"balsa/test/harness/amqpclient"
)

var asStream = amqp.Table{}.With("x-queue-type", "stream")

func kafkaClient(t *testing.T, s *Server, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	options = append(options, kgo.SeedBrokers(s.Addr()), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	client, err := kgo.NewClient(options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

func mustProduce(t *testing.T, client *kgo.Client, topic string, partition int32, values ...string) {
	t.Helper()
	var records []*kgo.Record
	for _, value := range values {
		records = append(records, &kgo.Record{Topic: topic, Partition: partition, Value: []byte(value)})
	}
	if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

func consumeStream(name string, from any) []amqp.Method {
	return []amqp.Method{
		&amqp.BasicQos{Count: 2},
		&amqp.BasicConsume{Queue: name, Arguments: amqp.Table{}.With("x-stream-offset", from)},
	}
}

// readStream acknowledges some deliveries, and returns each as PARTITION/OFFSET:BODY.
func readStream(t *testing.T, c *amqpclient.Conn, n int) (got []string) {
	t.Helper()
	for range n {
		a, err := c.Delivery()
		if err != nil {
			t.Fatalf("after %q: %v", got, err)
		}
		partition, _ := a.Properties.Headers().Int("x-stream-partition")
		offset, _ := a.Properties.Headers().Int("x-stream-offset")
		got = append(got, fmt.Sprintf("%d/%d:%.8s", partition, offset, a.Body))
		c.Send(1, &amqp.BasicAck{Tag: a.Method.(*amqp.BasicDeliver).Tag})
	}
	return got
}

func wantStream(t *testing.T, c *amqpclient.Conn, want ...string) {
	t.Helper()
	if got := readStream(t, c, len(want)); !slices.Equal(got, want) {
		t.Fatalf("got %q, want %q", got, want)
	}
}

func TestAMQPStreamReadsTopicOfKafka(t *testing.T) {
	t.Parallel()
	s, _ := launch(t, platform.OS(), configWithAMQP(t))
	n, kafka := connectAMQP(t, s), kafkaClient(t, s)
	admin := kadm.NewClient(kafka)
	if _, err := admin.CreateTopic(t.Context(), 2, 1, nil, "log"); err != nil {
		t.Fatal(err)
	}
	mustProduce(t, kafka, "log", 0, "deleted", "a", "b")
	if _, err := admin.DeleteRecords(t.Context(), kadm.Offsets{"log": {0: {Topic: "log", At: 1}}}); err != nil {
		t.Fatal(err)
	}
	n.Do(&amqp.QueueDeclare{Queue: "log", Durable: true, Arguments: asStream})
	for _, refused := range [][]amqp.Method{
		{&amqp.QueueDeclare{Queue: "log", Durable: true}},
		{&amqp.QueueDeclare{Queue: "log", Durable: true, Arguments: asStream.With("x-max-age", "1s")}},
		{&amqp.QueueDelete{Queue: "log"}},
		consumeStream("log", int32(1)), // of which partition?
	} {
		_, err := n.Call(refused...)
		wantReplyCode(t, err, amqp.PreconditionFailed)
	}
	n.Do(consumeStream("log", int32(0))...)
	wantStream(t, n.Conn, "0/1:a", "0/2:b")

	inTransaction := kafkaClient(t, s, kgo.TransactionalID("writer"))
	for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		if err := inTransaction.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		mustProduce(t, inTransaction, "log", 1, fmt.Sprint(end))
		if err := inTransaction.EndTransaction(t.Context(), end); err != nil {
			t.Fatal(err)
		}
	}
	wantStream(t, n.Conn, "1/2:true")

	if _, err := admin.CreatePartitions(t.Context(), 1, "log"); err != nil {
		t.Fatal(err)
	}
	var want []string
	for i, later := 0, kafkaClient(t, s); i < 5; i++ { // one fetch has all, and they inflate beyond its limit
		mustProduce(t, later, "log", 2, strings.Repeat("x", 600_000))
		want = append(want, fmt.Sprintf("2/%d:xxxxxxxx", i))
	}
	wantStream(t, n.Conn, want...)
	one := connectAMQP(t, s)
	one.Do(&amqp.BasicQos{Count: 1}, &amqp.BasicConsume{
		Queue: "log", Arguments: amqp.Table{}.With("x-stream-offset", int32(1)).With("x-stream-partition", int32(2)),
	})
	wantStream(t, one.Conn, want[1:]...)
}

func TestAMQPStreamIsPlainTopic(t *testing.T) {
	t.Parallel()
	s, _ := launch(t, platform.OS(), configWithAMQP(t))
	n := connectAMQP(t, s)
	n.Do(&amqp.QueueDeclare{Queue: "all", Durable: true, Arguments: asStream}, &amqp.QueueDeclare{
		Queue: "week", Durable: true, Arguments: asStream.With("x-max-age", "7D").With("x-max-length-bytes", int32(9)),
	})
	for topic, want := range map[string][3]string{"all": {"delete", "-1", "-1"}, "week": {"delete", "604800000", "9"}} {
		c := s.Image().Topic(topic).Configs
		got := [3]string{c["cleanup.policy"], c["retention.ms"], c["retention.bytes"]}
		if got != want || len(s.Image().GroupConfigs(topic)) > 0 {
			t.Errorf(
				"%s has %v and the group configs %v, want %v and none", topic, got,
				maps.Collect(s.Image().AllGroupConfigs()), want,
			)
		}
	}
}

func TestAMQPStreamRefusesDelays(t *testing.T) {
	t.Parallel()
	s, _ := launch(t, platform.OS(), configWithAMQP(t))
	n := connectAMQP(t, s)
	n.Do(&amqp.QueueDeclare{Queue: "log", Durable: true, Arguments: asStream},
		&amqp.ExchangeDeclare{
			Exchange: "later", Type: "x-delayed-message", Arguments: amqp.Table{}.With("x-delayed-type", "fanout"),
		},
		&amqp.ExchangeBind{Bind: amqpclient.Bind("later", "amq.fanout", "").Bind},
		amqpclient.Bind("amq.fanout", "log", ""))
	wantReplyCode(t, n.Publish(amqpclient.Message{Exchange: "later", Body: "now"}), 0)
	delayed := amqpclient.Message{Exchange: "later", Headers: amqp.Table{}.With("x-delay", int32(6000))}
	wantReplyCode(t, n.Publish(delayed), amqp.PreconditionFailed)
	_, err := connectAMQP(t, s).Call(amqpclient.Bind("later", "log", ""))
	wantReplyCode(t, err, amqp.PreconditionFailed)
}

func TestAMQPStreamFollowsItsLeader(t *testing.T) {
	nodes, stopLast := launchNodes(t, configWithAMQP)
	n, name := connectAMQP(t, nodes[0]), ""
	for i := 0; name == ""; i++ {
		if i == 30 {
			t.Fatal("node 3 leads no stream")
		}
		next := fmt.Sprint("s", i)
		n.Do(&amqp.QueueDeclare{Queue: next, Durable: true, Arguments: asStream})
		wantReplyCode(t, n.Publish(amqpclient.Message{Key: next, Body: "before"}), 0)
		if nodes[0].Leader(nodes[0].Image().Topic(next).ID, 0).Leader == 3 {
			name = next
		}
	}
	reader := connectAMQP(t, nodes[1])
	reader.Do(consumeStream(name, "first")...)
	wantStream(t, reader.Conn, "0/0:before")
	stopLast()
	wantReplyCode(t, n.Publish(amqpclient.Message{Key: name, Body: "after"}), 0)
	wantStream(t, reader.Conn, "0/1:after")
}

func TestAMQPStreamNeedsTheRightToRead(t *testing.T) {
	d, o := secureAMQP(t, "SASL_SSL")
	connect := func(user string) *amqpclient.Conn {
		d.setPassword(user, "secret")
		o.User, o.Password = user, "secret"
		return amqpclient.Connect(t, o)
	}
	root, ann := connect("root"), connect("ann")
	root.Do(&amqp.QueueDeclare{Queue: "bob-log", Durable: true, Arguments: asStream})
	_, err := ann.Call(consumeStream("bob-log", "first")...)
	wantReplyCode(t, err, amqp.AccessRefused)

	ann.Do(&amqp.QueueDeclare{Queue: "ann-log", Durable: true, Arguments: asStream})
	ann.Do(consumeStream("ann-log", "next")...)
	d.check(root.Publish(amqpclient.Message{Key: "ann-log", Body: "open"}))
	wantStream(t, ann, "0/0:open")
	filter := kmsg.NewDeleteACLsRequestFilter()
	filter.ResourceType, filter.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	filter.Operation, filter.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	revoke := &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{filter}}
	_, err = revoke.RequestWith(t.Context(), d.server.Client(d.server.self()))
	d.check(err)
	d.check(root.Publish(amqpclient.Message{Key: "ann-log", Body: "ends the fetch that was waiting"}))
	_, err = ann.Reply()
	wantReplyCode(t, err, amqp.AccessRefused)
}
