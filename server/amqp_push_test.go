package server

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/amqp"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
	"balsa/server/platform"
	"balsa/test/harness/amqpclient"
)

func TestAMQPPush(t *testing.T) {
	t.Parallel()
	s, _ := launch(t, platform.OS(), configWithAMQP(t))
	for name, test := range map[string]func(amqpNode){
		"py-amqp's prefetch":        amqpNode.prefetchOfPyAMQP,
		"consumer timeout":          amqpNode.consumerTimeout,
		"timeout of a later policy": amqpNode.timeoutOfALaterPolicy,
		"partitions take turns":     amqpNode.partitionsTakeTurns,
		"queues take turns":         amqpNode.queuesTakeTurns,
		"partitions that come late": amqpNode.latePartitions,
		"the holder's name":         amqpNode.holdersName,
	} {
		t.Run(name, func(t *testing.T) { test(connectAMQP(t, s)) })
	}
}

func (n amqpNode) connectAs(product string) amqpNode {
	n.Conn = amqpclient.Connect(n.T, amqpclient.Options{Address: n.server.AMQPAddr(), Product: product})
	return n
}

func (n amqpNode) declareWith(name string, bodies ...string) {
	n.Helper()
	n.Do(&amqp.QueueDeclare{Queue: name})
	for _, body := range bodies {
		n.must(n.Publish(amqpclient.Message{Key: name, Body: body}))
	}
}

// Nameko reads requests and replies on one channel, and Celery raises the prefetch of a running consumer.
func (n amqpNode) prefetchOfPyAMQP() {
	n = n.connectAs("py-amqp")
	n.declareWith("requests", "first", "second")
	n.declareWith("replies", "reply")
	n.Do(&amqp.BasicQos{Count: 1}, &amqp.BasicConsume{Queue: "requests"})
	n.wantDelivery("first")
	n.Do(&amqp.BasicQos{Count: 1}, &amqp.BasicConsume{Queue: "replies"})
	n.wantDelivery("reply")
	n.Do(&amqp.BasicQos{Count: 2})
	n.wantDelivery("second")
}

func (n amqpNode) consumerTimeout() {
	timeout := amqp.Table{}.With(routing.ArgConsumerTimeout, int32(50))
	for name, c := range map[string]struct {
		ofQueue amqp.Table
		receive amqp.Method
	}{
		"of-queue":    {timeout, &amqp.BasicConsume{Queue: "of-queue"}},
		"of-consumer": {nil, &amqp.BasicConsume{Queue: "of-consumer", Arguments: timeout}},
		"of-get":      {timeout, &amqp.BasicGet{Queue: "of-get"}},
	} {
		n.Do(&amqp.QueueDeclare{Queue: name, Arguments: c.ofQueue})
		n.must(n.Publish(amqpclient.Message{Key: name, Body: "job"}))
		n.Do(c.receive)
		_, err := n.Reply()
		if wantReplyCode(n.T, err, amqp.PreconditionFailed); !strings.Contains(err.Error(), "used: 50 ms") {
			n.Errorf("%s: %v", name, err)
		}
		n.wantBodies(name, "job")
	}
}

func (n amqpNode) timeoutOfALaterPolicy() {
	n.declareWith("hung", "job")
	n.Do(&amqp.BasicGet{Queue: "hung"})
	results, err := routing.Do(n.Context(), n.server.Client(n.server.self()).Request, routing.Operation{
		Entry: &routing.Policy{
			Name: routing.Name{VHost: "/", Name: "timeout"}, Pattern: "^hung$", ApplyTo: "queues",
			Definition: amqp.Table{}.With("consumer-timeout", int64(1)),
		},
	})
	if n.must(err); results[0] != nil {
		n.Fatal(results[0])
	}
	_, err = n.Reply()
	wantReplyCode(n.T, err, amqp.PreconditionFailed)
}

// wantTurns acknowledges messages one by one. Each source has the same number of them, with its name
// as their body. All sources must have a turn long before the first one is empty.
func (n amqpNode) wantTurns(sources, each int) {
	n.Helper()
	counts := map[string]int{}
	for range sources * each {
		a, err := n.Delivery()
		n.must(err)
		m := a.Method.(*amqp.BasicDeliver)
		if counts[a.Body]++; m.Redelivered || counts[a.Body] == each && len(counts) < sources {
			n.Fatalf("after %v: %+v", counts, m)
		}
		n.Send(1, &amqp.BasicAck{Tag: m.Tag})
	}
}

func (n amqpNode) partitionsTakeTurns() {
	const partitions, each = 3, 40
	n.create(queue.Spec{Name: "wide", Partitions: partitions})
	for call := range partitions { // each call takes the next partition
		records := make([]*kgo.Record, each)
		for i := range records {
			records[i] = kgo.StringRecord(fmt.Sprint(call))
		}
		n.must(n.queues.Send(n.Context(), "wide", records...).FirstErr())
	}
	n.Do(&amqp.BasicQos{Count: 1}, &amqp.BasicConsume{Queue: "wide"})
	n.wantTurns(partitions, each)
}

func (n amqpNode) queuesTakeTurns() {
	const each = 40
	names := []string{"red", "green", "blue"}
	n.Do(&amqp.BasicQos{Count: 1, Global: true})
	for _, name := range names {
		n.create(queue.Spec{Name: name, Partitions: 1}, slices.Repeat([]string{name}, each)...)
	}
	for _, name := range names {
		n.Do(&amqp.BasicConsume{Queue: name})
	}
	n.wantTurns(len(names), each)
}

// A running consumer gets the messages of a new subscription, and of a new partition.
func (n amqpNode) latePartitions() {
	n.create(queue.Spec{Name: "growing", Partitions: 1})
	n.create(queue.Spec{Name: "news", Partitions: 1})
	n.Do(&amqp.BasicConsume{Queue: "growing", NoAck: true})
	n.must(n.queues.AddSubscription(n.Context(), queue.Subscription{Queue: "growing", Topic: "news"}))
	n.must(n.queues.Send(n.Context(), "news", kgo.StringRecord("subscribed")).FirstErr())
	n.wantDelivery("subscribed")

	grow := &kmsg.CreatePartitionsRequest{
		Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "growing", Count: 2}}, TimeoutMillis: 30_000,
	}
	_, err := grow.RequestWith(n.Context(), n.server.Client(n.server.self()))
	n.must(err)
	for key := 0; ; key++ {
		r := kgo.KeyStringRecord(fmt.Sprint(key), "added")
		n.must(n.queues.Send(n.Context(), "growing", r).FirstErr())
		if n.wantDelivery("added"); r.Partition == 1 || key == 100 {
			break
		}
	}
}

func (n amqpNode) holdersName() {
	n = n.connectAs("billing-worker")
	n.declareWith("named", "job")
	n.Do(&amqp.BasicConsume{Queue: "named"})
	n.wantDelivery("job")
	inspector, err := n.queues.Inspect(n.Context(), "named", queue.Search{})
	n.must(err)
	status, _, err := inspector.Match(n.Context(), &kgo.Record{})
	if n.must(err); !strings.Contains(fmt.Sprint(status), "billing-worker at 127.0.0.1") {
		n.Errorf("the message has the status %+v", status)
	}
}

func TestAMQPMessagesNeedOnlyTwoRequests(t *testing.T) {
	t.Parallel()
	s, _ := launch(t, platform.OS(), configWithAMQP(t))
	n := connectAMQP(t, s)
	n.declareWith("jobs", "warm-up")
	n.Do(&amqp.BasicConsume{Queue: "jobs", NoAck: true})
	n.wantDelivery("warm-up")
	const messages = 100
	answered := func() map[string]int64 {
		counts := map[string]int64{}
		for _, traffic := range s.frontEnds.requests.Traffic() {
			counts[traffic.API] = int64(traffic.Times.Count())
		}
		return counts
	}
	before := answered()
	for range messages {
		n.must(n.Publish(amqpclient.Message{Key: "jobs", Body: "job"}))
		n.wantDelivery("job")
	}
	after := answered()
	maps.DeleteFunc(after, func(api string, count int64) bool {
		return api == "Produce" || api == "ShareAcknowledge" || count-before[api] < messages/10
	})
	if len(after) > 0 {
		t.Errorf("further requests: %v, and before the messages %v", after, before)
	}
}

// Other clients can store a message that is larger than the node's memory for deliveries.
func TestAMQPRefusesADeliveryThatNeverFits(t *testing.T) {
	t.Parallel()
	c := configWithAMQP(t)
	c.LimitsPercent = 1
	s, _ := launch(t, platform.OS(), c)
	n, producer := connectAMQP(t, s), kafkaClient(t, s, kgo.ProducerBatchMaxBytes(4<<20))
	n.Do(&amqp.QueueDeclare{Queue: "get"}, &amqp.QueueDeclare{Queue: "consume"},
		&amqp.QueueDeclare{Queue: "stream", Durable: true, Arguments: asStream})
	for name, methods := range map[string][]amqp.Method{
		"get":     {&amqp.BasicGet{Queue: "get"}},
		"consume": {&amqp.BasicConsume{Queue: "consume"}},
		"stream":  consumeStream("stream", "first"),
	} {
		mustProduce(t, producer, name, 0, strings.Repeat("x", 2<<20))
		reader := connectAMQP(t, s)
		reader.Do()
		for _, m := range methods {
			reader.Send(1, m)
		}
		var err error
		for err == nil {
			_, err = reader.Reply()
		}
		if amqpclient.Code(err) != amqp.ResourceError || !strings.Contains(err.Error(), "limits-percent") {
			t.Errorf("%s: got %v, want RESOURCE_ERROR with its remedy", name, err)
		}
	}
}

// The first workers leave their prefetched messages in the node's memory. Then the last one waits.
func TestAMQPDeliveriesWaitForMemory(t *testing.T) {
	t.Parallel()
	c := configWithAMQP(t)
	c.LimitsPercent = 30 // room for two messages
	s, _ := launch(t, platform.OS(), c)
	n, body := connectAMQP(t, s), strings.Repeat("x", 14<<20)
	n.declareWith("scans", body, body, body, body)
	var workers []amqpNode
	for range 4 {
		w := connectAMQP(t, s)
		w.Do(&amqp.BasicQos{Count: 1}, &amqp.BasicConsume{Queue: "scans"})
		workers = append(workers, w)
	}
	delivered := make(chan error)
	for _, w := range workers {
		go func() {
			a, err := w.Delivery()
			if err == nil && a.Method.(*amqp.BasicDeliver).Redelivered {
				err = fmt.Errorf("a message that has waited is marked as redelivered: %+v", a.Method)
			}
			delivered <- err
		}()
	}
	for range workers {
		n.must(<-delivered)
	}
}
