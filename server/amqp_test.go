package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/amqp"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
	"balsa/server/config"
	"balsa/server/platform"
	"balsa/test/fixture"
	"balsa/test/harness"
	"balsa/test/harness/amqpclient"
)

func configWithAMQP(t *testing.T) config.Config {
	c := config.Default()
	c.Listen, c.AMQPListen, c.AdminListen, c.DataDir = "127.0.0.1:0", "127.0.0.1:0", config.NoAddress, t.TempDir()
	return c
}

// launch runs a node until stop is called or the test ends. It does not wait until the node is ready.
func launch(t *testing.T, p platform.Platform, c config.Config) (s *Server, stop func()) {
	t.Helper()
	s, err := NewOn(p, c, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(t.Context()))
	context.AfterFunc(t.Context(), func() { cancel(ErrClusterStops) })
	var running sync.WaitGroup
	running.Go(func() {
		if err := s.Run(ctx); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(running.Wait)
	return s, func() { cancel(nil); running.Wait() }
}

// launchThree runs a cluster in this process, where the race detector sees it.
func launchThree(t *testing.T) (addresses []string, stopLast func()) {
	t.Helper()
	nodes, stopLast := launchNodes(t, configWithAMQP)
	for _, s := range nodes {
		addresses = append(addresses, s.AMQPAddr())
	}
	return addresses, stopLast
}

func launchNodes(t *testing.T, configure func(*testing.T) config.Config) (nodes []*Server, stopLast func()) {
	t.Helper()
	ports, err := harness.FreePorts(3)
	if err != nil {
		t.Fatal(err)
	}
	nodes = make([]*Server, len(ports))
	for i := range nodes {
		c := configure(t)
		c.NodeID = int32(i + 1)
		for j, port := range ports {
			c.Peers = append(c.Peers, config.Peer{ID: int32(j + 1), Address: fmt.Sprint("127.0.0.1:", port)})
		}
		nodes[i], stopLast = launch(t, platform.OS(), c)
	}
	for _, s := range nodes {
		<-s.Ready()
	}
	return nodes, stopLast
}

func TestAMQPTranscripts(t *testing.T) {
	addresses, _ := launchThree(t)
	fixture.PlayAMQP(t, addresses, 4)
}

// The client is back before its first node has removed its consumer.
func TestAMQPAutoDeleteAfterFailover(t *testing.T) {
	addresses, stopLast := launchThree(t)
	declare := []amqp.Method{
		&amqp.ExchangeDeclare{Exchange: "news", Type: "fanout", AutoDelete: true},
		&amqp.QueueDeclare{Queue: "inbox", AutoDelete: true},
	}
	use := []amqp.Method{amqpclient.Bind("news", "inbox", ""), &amqp.BasicConsume{Queue: "inbox"}}
	first := amqpclient.Connect(t, amqpclient.Options{Address: addresses[2]})
	second := amqpclient.Connect(t, amqpclient.Options{Address: addresses[0]})
	first.Do(slices.Concat(declare, use)...)
	go stopLast()
	_, err := first.Reply()
	wantReplyCode(t, err, amqp.ConnectionForced)
	second.Do(declare...)
	stopLast()
	second.Do(use...)
}

func TestAMQPClientClosesItsSocketFirst(t *testing.T) {
	t.Parallel()
	s, stop := launch(t, platform.OS(), configWithAMQP(t))
	<-s.Ready()
	c, begun := amqpclient.Connect(t, amqpclient.Options{Address: s.AMQPAddr()}), time.Now()
	if _, err := c.CallOn(0, &amqp.ConnectionClose{}); err != nil {
		t.Fatal(err)
	}
	go stop()
	if _, err := c.Reply(); !errors.Is(err, io.EOF) || time.Since(begun) < time.Second {
		t.Errorf("got %v after %v, want EOF after a second at the earliest", err, time.Since(begun))
	}
}

// amqpNode is a node with one client of AMQP.
type amqpNode struct {
	queueNode
	*amqpclient.Conn
}

func connectAMQP(t *testing.T, s *Server) amqpNode {
	t.Helper()
	<-s.Ready()
	return amqpNode{
		queueNode{t, s, queue.New(s.Client(s.self()))},
		amqpclient.Connect(t, amqpclient.Options{Address: s.AMQPAddr()}),
	}
}

func wantReplyCode(t *testing.T, err error, want amqp.Code) {
	t.Helper()
	if amqpclient.Code(err) != want {
		t.Fatalf("got %v, want %v", err, want)
	}
}

func (n amqpNode) wantBodies(name string, want ...string) {
	n.Helper()
	if got := n.Drain(name); !slices.Equal(got, want) {
		n.Errorf("%s has %.40q, want %.40q", name, got, want)
	}
}

func (n amqpNode) wantDelivery(body string) *amqp.BasicDeliver {
	n.Helper()
	a, err := n.Delivery()
	if err != nil || a.Body != body {
		n.Fatalf("got %q and %v, want %q", a.Body, err, body)
	}
	return a.Method.(*amqp.BasicDeliver)
}

// wantReplies reads some methods, in any order.
func (n amqpNode) wantReplies(want ...string) {
	n.Helper()
	for len(want) > 0 {
		a, err := n.Reply()
		n.must(err)
		i := slices.Index(want, amqp.IDOf(a.Method).String())
		if i < 0 {
			n.Fatalf("got %s, want %v", amqp.IDOf(a.Method), want)
		}
		want = slices.Delete(want, i, i+1)
	}
}

func TestAMQPNode(t *testing.T) {
	s, _ := launch(t, platform.OS(), configWithAMQP(t))
	for name, test := range map[string]func(amqpNode){
		"missed heartbeats":       amqpNode.missedHeartbeats,
		"largest message":         amqpNode.largestMessage,
		"publish before an error": amqpNode.publishBeforeAnError,
		"slow requester":          amqpNode.slowRequester,
		"delayed exchange":        amqpNode.delayedExchange,
		"replay of a stream":      amqpNode.replayOfAStream,
		"properties":              amqpNode.propertiesToKafkaAndBack,
		"headers beyond a frame":  amqpNode.headersBeyondAFrame,
		"six partitions":          amqpNode.sixPartitions,
		"virtual hosts":           amqpNode.virtualHosts,
		"temporary queues":        amqpNode.temporaryQueuesLeaveNothing,
		"queue declared anew":     amqpNode.queueDeclaredAnew,
	} {
		t.Run(name, func(t *testing.T) { test(connectAMQP(t, s)) })
	}
}

func (n amqpNode) missedHeartbeats() {
	n.create(queue.Spec{Name: "held"}, "job")
	silent := amqpclient.Connect(n.T, amqpclient.Options{Address: n.server.AMQPAddr(), Heartbeat: 2})
	silent.Do(&amqp.BasicConsume{Queue: "held"})
	if _, err := silent.Reply(); !errors.Is(err, io.EOF) {
		n.Fatalf("the silent client got %v", err)
	}
	if n.Do(&amqp.BasicConsume{Queue: "held"}); !n.wantDelivery("job").Redelivered {
		n.Error("its message is not marked as redelivered")
	}
}

func (n amqpNode) largestMessage() {
	n.Do(&amqp.QueueDeclare{Queue: "large"})
	body := strings.Repeat("0123456789abcdef", 1<<20)
	n.must(n.Publish(amqpclient.Message{Key: "large", Body: body}))
	wantReplyCode(n.T, n.Publish(amqpclient.Message{Key: "large", Body: body + "!"}), amqp.PreconditionFailed)
	n.wantBodies("large", body)
}

// The first message still waits behind the declaration when the second one is refused.
func (n amqpNode) publishBeforeAnError() {
	_, err := n.CallOn(2, &amqp.ChannelOpen{})
	n.must(err)
	n.Write(slices.Concat(
		amqp.AppendMethod(nil, 2, &amqp.QueueDeclare{Queue: "early", NoWait: true}),
		amqpclient.Message{Key: "early", Body: "first"}.Frames(2),
		amqpclient.Message{Key: "early", Body: strings.Repeat("x", routing.MaxMessageBytes+1)}.Frames(2),
	))
	_, err = n.Reply()
	wantReplyCode(n.T, err, amqp.PreconditionFailed)
	n.wantBodies("early", "first")
}

// The requester reads only when more replies are published than the node buffers for it.
func (n amqpNode) slowRequester() {
	const replies, direct = 4, "amq.rabbitmq.reply-to"
	n.Do(&amqp.QueueDeclare{Queue: "requests"}, &amqp.BasicConsume{Queue: direct, NoAck: true})
	n.must(n.Publish(amqpclient.Message{Key: "requests", Properties: map[amqp.Property]string{amqp.ReplyTo: direct}}))
	worker := connectAMQP(n.T, n.server)
	request := worker.Do(&amqp.BasicGet{Queue: "requests", NoAck: true})
	address := request.Properties.Get(amqp.ReplyTo)
	reply := amqpclient.Message{Key: address, Body: strings.Repeat("x", 15<<20)}
	for range replies {
		worker.Write(reply.Frames(1))
	}
	for range replies {
		n.wantDelivery(reply.Body)
	}
}

func (n amqpNode) delayedExchange() {
	direct := amqp.Table{}.With("x-delayed-type", "direct")
	n.Do(&amqp.ExchangeDeclare{Exchange: "later", Type: "x-delayed-message", Arguments: direct},
		&amqp.QueueDeclare{Queue: "due"}, amqpclient.Bind("later", "due", "due"), &amqp.BasicConsume{Queue: "due"})
	publish := func(exchange, body string, delay time.Duration) {
		headers := amqp.Table{}.With("x-delay", delay.Milliseconds())
		n.must(n.Publish(amqpclient.Message{Exchange: exchange, Key: "due", Body: body, Headers: headers}))
	}
	publish("later", "in an hour", time.Hour)
	publish("", "other exchanges do not delay", time.Hour)
	n.wantDelivery("other exchanges do not delay")
	const delay = 300 * time.Millisecond
	due := time.Now().Add(delay).Truncate(time.Millisecond)
	publish("later", "soon", delay)
	if n.wantDelivery("soon"); time.Now().Before(due) {
		n.Error("the message has come before its time")
	}
}

// bindStream creates a stream that gets the messages of amq.topic with a pattern. It returns a
// Kafka consumer of the stream.
func (n amqpNode) bindStream(name, pattern string) *kgo.Client {
	client, err := kgo.NewClient(kgo.SeedBrokers(n.server.Addr()))
	n.must(err)
	n.Cleanup(client.Close)
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: 1, ReplicationFactor: 1}}
	_, err = req.RequestWith(n.Context(), client)
	n.must(err)
	n.Do(amqpclient.Bind("amq.topic", name, pattern))
	client.AddConsumeTopics(name)
	return client
}

func (n amqpNode) nextRecord(client *kgo.Client) *kgo.Record {
	ctx, cancel := context.WithTimeout(n.Context(), time.Minute)
	defer cancel()
	fetches := client.PollRecords(ctx, 1)
	n.must(fetches.Err())
	return fetches.Records()[0]
}

func (n amqpNode) replayOfAStream() {
	client, keys := n.bindStream("history", "order.#"), []string{"order.new", "order.paid", "order.sent"}
	n.Do(&amqp.QueueDeclare{Queue: "paid"}, amqpclient.Bind("amq.topic", "paid", "order.paid"))
	for _, key := range keys {
		n.must(n.Publish(amqpclient.Message{Exchange: "amq.topic", Key: key, Body: "the " + key}))
	}
	n.wantBodies("paid", "the order.paid")
	for i, key := range keys {
		if r := n.nextRecord(client); r.Offset != int64(i) || string(r.Key) != key || string(r.Value) != "the "+key {
			n.Errorf("offset %d has %q: %q, want %q at %d", r.Offset, r.Key, r.Value, key, i)
		}
	}
	_, err := n.Call(&amqp.QueueDelete{Queue: "history"})
	wantReplyCode(n.T, err, amqp.PreconditionFailed)
}

func (n amqpNode) propertiesToKafkaAndBack() {
	client := n.bindStream("invoices", "invoice")
	sent := amqpclient.Message{
		Exchange: "amq.topic", Key: "invoice", Body: "{}",
		Headers: amqp.Table{}.With("shop", "north").With("copies", int16(2)).With("tags", []any{"a", true}),
		Properties: map[amqp.Property]string{
			amqp.ContentType: "application/json", amqp.DeliveryMode: "2", amqp.CorrelationID: "c", amqp.SentAt: "17",
		},
	}
	n.must(n.Publish(sent))
	r, headers := n.nextRecord(client), map[string]string{}
	for _, h := range r.Headers {
		headers[h.Key] = string(h.Value)
	}
	delete(headers, "balsa.amqp.typed")
	if !maps.Equal(headers, map[string]string{
		"amqp.exchange": "amq.topic", "amqp.routing-key": "invoice", "amqp.content-type": "application/json",
		"amqp.delivery-mode": "2", "amqp.correlation-id": "c", "amqp.timestamp": "17",
		"shop": "north", "copies": "2", "tags": `["a",true]`,
	}) {
		n.Errorf("the record has the headers %q", headers)
	}

	n.Do(&amqp.QueueDeclare{Queue: "copies"}, &amqp.BasicConsume{Queue: "copies"})
	again := &kgo.Record{Topic: "copies", Key: r.Key, Value: r.Value, Headers: r.Headers}
	n.must(client.ProduceSync(n.Context(), again).FirstErr())
	a, err := n.Delivery()
	n.must(err)
	d := a.Method.(*amqp.BasicDeliver)
	got := amqpclient.Message{Exchange: d.Exchange, Key: d.Key, Body: a.Body, Headers: a.Properties.Headers()}
	got.Properties = map[amqp.Property]string{}
	for which := range amqp.PropertyCount {
		if which != amqp.Headers && a.Properties.Has(which) {
			got.Properties[which] = a.Properties.Get(which)
		}
	}
	if !reflect.DeepEqual(got, sent) {
		n.Errorf("got %+v, want %+v", got, sent)
	}
}

// A client drops its connection at a frame beyond frame_max, and would get the same message again.
func (n amqpNode) headersBeyondAFrame() {
	n.Do(&amqp.QueueDeclare{Queue: "traces"})
	headers := []kgo.RecordHeader{{Key: "trace", Value: make([]byte, amqpclient.FrameMax)}}
	n.must(n.queues.Send(n.Context(), "traces", &kgo.Record{Value: []byte("job"), Headers: headers}).FirstErr())
	n.wantBodies("traces", "job")
}

func (n amqpNode) sixPartitions() {
	const count = 60
	n.create(queue.Spec{Name: "wide", Partitions: 6})
	n.Do(amqpclient.Bind("amq.topic", "wide", "wide.*"))
	for i := range count {
		n.must(n.Publish(amqpclient.Message{Exchange: "amq.topic", Key: fmt.Sprint("wide.", i), Body: fmt.Sprint(i)}))
	}
	stored, err := n.queues.Stored(n.Context(), "wide")
	if err != nil || slices.ContainsFunc(stored, func(p queue.Stored) bool { return p.End == 0 }) {
		n.Errorf("some partition is empty: %+v, %v", stored, err)
	}
	ok := n.Do(&amqp.QueueDeclare{Queue: "wide", Durable: true}).Method.(*amqp.QueueDeclareOK)
	if ok.Messages != count {
		n.Errorf("the queue counts %d messages, want %d", ok.Messages, count)
	}
	n.Do(&amqp.BasicQos{Count: 4}, &amqp.BasicConsume{Queue: "wide", Consumer: "worker"})
	for seen := map[string]bool{}; len(seen) < count; {
		a, err := n.Delivery()
		n.must(err)
		d := a.Method.(*amqp.BasicDeliver)
		if seen[a.Body] || d.Redelivered {
			n.Fatalf("message %s is delivered again", a.Body)
		}
		seen[a.Body] = true
		n.Send(1, &amqp.BasicAck{Tag: d.Tag})
	}
	n.Do(&amqp.BasicCancel{Consumer: "worker"}, &amqp.BasicRecover{Requeue: true})
	for i := range 12 { // basic.get looks into every partition
		n.must(n.Publish(amqpclient.Message{Exchange: "amq.topic", Key: fmt.Sprint("wide.", i), Body: "single"}))
		n.wantBodies("wide", "single")
	}
}

func (n amqpNode) virtualHosts() {
	names := []routing.Name{
		{VHost: "/", Name: "mail"},
		{VHost: "shop", Name: "mail"},
		{VHost: "/shop", Name: "mail"},
		{VHost: "shop--mail", Name: "x"},
		{VHost: "shop-", Name: "mail"},
	}
	n.Do(&amqp.QueueDeclare{Queue: "shop--mail"})
	clients := slices.Repeat([]amqpNode{n}, len(names))
	for i, name := range names {
		clients[i].Conn = amqpclient.Connect(n.T, amqpclient.Options{Address: n.server.AMQPAddr(), VHost: name.VHost})
		clients[i].Do(&amqp.QueueDeclare{Queue: name.Name}, amqpclient.Bind("amq.fanout", name.Name, ""))
		n.must(clients[i].Publish(amqpclient.Message{Exchange: "amq.fanout", Body: name.VHost}))
	}
	n.wantBodies("shop--mail")
	for i, name := range names {
		clients[i].wantBodies(name.Name, name.VHost)
	}
	n.must(n.queues.Send(n.Context(), "shop--mail", kgo.StringRecord("by its topic")).FirstErr())
	clients[1].wantBodies("mail", "by its topic")
}

func (n amqpNode) temporaryQueuesLeaveNothing() {
	traces := func() (count int) {
		resp, err := kmsg.NewPtrListGroupsRequest().RequestWith(n.Context(), n.server.Client(n.server.self()))
		n.must(err)
		image := n.server.Image()
		for e := range image.Routing.All() {
			count += strings.Count(fmt.Sprint(e), "brief-")
		}
		return count + strings.Count(
			fmt.Sprint(resp.Groups, maps.Collect(image.TopicsByName()), maps.Collect(image.AllGroupConfigs())),
			"brief-",
		)
	}
	for _, q := range []*amqp.QueueDeclare{
		{Queue: "brief-exclusive", Exclusive: true},
		{Queue: "brief-auto-delete", AutoDelete: true},
		{Queue: "brief-expires", Arguments: amqp.Table{}.With("x-expires", int32(2000))},
	} {
		n.Do(q, &amqp.BasicConsume{Queue: q.Queue}, amqpclient.Bind("amq.direct", q.Queue, ""))
		n.must(n.Publish(amqpclient.Message{Key: q.Queue, Body: "unacknowledged"}))
		n.wantDelivery("unacknowledged")
	}
	if traces() == 0 {
		n.Fatal("the queues are nowhere to be seen")
	}
	n.Drop()
	until(n.T, "their topics, groups, configs, bindings and consumers are gone", func() bool { return traces() == 0 })
}

func (n amqpNode) queueDeclaredAnew() {
	for i := range 10 {
		n.Do(&amqp.QueueDelete{Queue: "anew"}, &amqp.QueueDeclare{Queue: "anew"})
		n.must(n.Publish(amqpclient.Message{Key: "anew", Body: fmt.Sprint(i)}))
		n.wantBodies("anew", fmt.Sprint(i))
	}
}

func TestAMQPCleanStop(t *testing.T) {
	c := configWithAMQP(t)
	s, stop := launch(t, platform.OS(), c)
	n := connectAMQP(t, s)
	n.Do(&amqp.QueueDeclare{Queue: "jobs", Durable: true}, &amqp.BasicConsume{Queue: "jobs"})
	for _, body := range []string{"1", "2", "3"} {
		n.must(n.Publish(amqpclient.Message{Key: "jobs", Body: body}))
		n.wantDelivery(body)
	}
	n.Send(1, &amqp.BasicAck{Tag: 2})
	n.Do(&amqp.QueueDeclare{Queue: "own", Exclusive: true})
	stop()
	_, err := n.Reply()
	wantReplyCode(t, err, amqp.ConnectionForced)

	s, _ = launch(t, platform.OS(), c)
	n = connectAMQP(t, s)
	n.wantBodies("jobs", "1", "3") // they wait for no lock
	_, err = n.Call(&amqp.QueueDeclare{Queue: "own", Passive: true})
	wantReplyCode(t, err, amqp.NotFound)
}
