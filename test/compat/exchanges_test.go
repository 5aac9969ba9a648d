//go:build compat

package compat

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"balsa/protocol/amqp"
	"balsa/test/harness/amqpclient"
)

// exchanges is a virtual host that an AMQP client has filled. It has exchanges of each type,
// bindings, queues with arguments, and messages that are waiting, requeued, delayed, acknowledged
// or dead.
type exchanges struct{}

// exchangeTopics returns the topics that hold the queues of the virtual host.
func exchangeTopics() []string {
	return []string{"shop--berlin", "shop--dead", "shop--invoices", "shop--rest"}
}

// table makes a table from names and values in turn.
func table(pairs ...any) (t amqp.Table) {
	for pair := range slices.Chunk(pairs, 2) {
		t = t.With(pair[0].(string), pair[1])
	}
	return t
}

// topology declares the exchanges and queues. A passive declaration fails if its object is
// missing. An ordinary one fails if the object has another type, flag or argument.
func topology(passive bool) []amqp.Method {
	exchange := func(name, kind string, arguments ...any) amqp.Method {
		return &amqp.ExchangeDeclare{
			Exchange: name, Type: kind, Passive: passive, Durable: true, Arguments: table(arguments...),
		}
	}
	queue := func(name string, arguments ...any) amqp.Method {
		return &amqp.QueueDeclare{Queue: name, Passive: passive, Durable: true, Arguments: table(arguments...)}
	}
	return []amqp.Method{
		exchange("unrouted", "fanout"),
		exchange("failed", "direct"),
		exchange("orders", "topic", "alternate-exchange", "unrouted"),
		exchange("reminders", "x-delayed-message", "x-delayed-type", "fanout"),
		&amqp.ExchangeDeclare{Exchange: "cities", Type: "headers", Passive: passive, Durable: true, Internal: true},
		queue("invoices", "x-dead-letter-exchange", "failed", "x-dead-letter-routing-key", "invoice",
			"x-max-priority", int32(5), "x-message-ttl", int32(86_400_000)),
		queue("berlin", "x-max-length", int32(2), "x-overflow", "reject-publish"),
		queue("dead", "x-queue-type", "quorum", "x-delivery-limit", int32(7)),
		queue("rest"),
	}
}

// urgentOrder returns a message with a priority, the other properties, and headers of many types.
func urgentOrder() amqpclient.Message {
	m := order("order.paid", "urgent \x00\xff")
	m.Properties = map[amqp.Property]string{
		amqp.ContentType: "text/plain", amqp.ContentEncoding: "identity", amqp.DeliveryMode: "2", amqp.Priority: "4",
		amqp.CorrelationID: "request-3", amqp.ReplyTo: "rest", amqp.Expiration: "43200000", amqp.MessageID: "order-17",
		amqp.SentAt: "1700000000", amqp.Type: "invoice", amqp.AppID: "till",
	}
	m.Headers = table("text", "größe", "bytes", []byte{0, 255}, "flag", true, "small", int8(-1), "large", int64(1)<<60,
		"float", 0.25, "price", amqp.Decimal{Scale: 2, Value: 314}, "time", amqp.Timestamp(1700000000), "void", nil,
		"list", []any{int32(1), "two"}, "table", table("inner", uint16(7)))
	return m
}

func order(key, body string, headers ...any) amqpclient.Message {
	return amqpclient.Message{Exchange: "orders", Key: key, Body: body, Headers: table(headers...)}
}

func newExchanges(u *upgrade) exchanges {
	c := u.connect("shop")
	defer c.Drop()
	c.Do(topology(false)...)
	berlin := amqpclient.Bind("cities", "berlin", "")
	berlin.Arguments = table("x-match", "any", "city", "berlin", "zip", int32(10115))
	c.Do(
		berlin,
		amqpclient.Bind("orders", "invoices", "order.*"),
		amqpclient.Bind("failed", "dead", "invoice"),
		amqpclient.Bind("unrouted", "rest", ""),
		amqpclient.Bind("reminders", "rest", ""),
		&amqp.ExchangeBind{Bind: amqp.Bind{Source: "orders", Destination: "cities", Key: "parcel.#"}},
		amqpclient.Bind("orders", "invoices", "offer"),
		&amqp.QueueUnbind{Exchange: "orders", Queue: "invoices", Key: "offer"},
		&amqp.ExchangeDeclare{Exchange: "deleted", Type: "fanout", Durable: true},
		&amqp.ExchangeDelete{Exchange: "deleted"},
	)

	// The finished messages follow the requeued one, so the start of the log does not hide them.
	tags := map[string]uint64{}
	for _, body := range []string{"requeued", "acknowledged", "rejected"} {
		u.Must(c.Publish(order("order.paid", body)))
		got, _ := u.get(c, "invoices", body)
		tags[body] = got.Tag
	}
	c.Send(1, &amqp.BasicAck{Tag: tags["acknowledged"]})
	c.Send(1, &amqp.BasicReject{Tag: tags["rejected"]})
	c.Send(1, &amqp.BasicReject{Tag: tags["requeued"], Requeue: true})
	u.Must(c.Publish(urgentOrder()))
	u.Must(c.Publish(amqpclient.Message{
		Exchange: "reminders", Body: "delayed", Headers: table("x-delay", int32(43_200_000)),
	}))
	publish(u, c, "before")
	c.Do(&amqp.ChannelClose{}) // stores the acknowledgements
	u.shows("rejected", true, "queue", "peek", "shop--dead")
	u.shows("rejected", false, "queue", "peek", "shop--invoices")
	return exchanges{}
}

// publish sends one message each to the queues invoices, berlin and rest.
func publish(u *upgrade, c *amqpclient.Conn, when string) {
	u.Helper()
	u.Must(c.Publish(order("order.paid", "order "+when)))
	u.Must(c.Publish(order("parcel.sent.today", "parcel "+when, "zip", int32(10115))))
	u.Must(c.Publish(order("offer", "offer "+when)))
}

// goOn checks the topology, routes new messages through it, and takes all messages that are due.
func (e exchanges) goOn(u *upgrade) {
	c := u.connect("shop")
	defer c.Drop()
	c.Do(topology(true)...)
	c.Do(topology(false)...)
	for vhost, name := range map[string]string{"shop": "deleted", "/": "orders"} {
		_, err := u.connect(vhost).Call(&amqp.ExchangeDeclare{Exchange: name, Passive: true})
		if amqpclient.Code(err) != amqp.NotFound {
			u.Errorf("exchange %s in the virtual host %s: %v, want %v", name, vhost, err, amqp.NotFound)
		}
	}
	publish(u, c, "later")
	if err := c.Publish(order("parcel", "third", "city", "berlin")); !errors.Is(err, amqpclient.ErrNacked) {
		u.Errorf("a message for a full queue: %v, want a nack", err)
	}
	if err := c.Publish(order("parcel", "unbound", "city", "lyon")); amqpclient.Code(err) != amqp.NoRoute {
		u.Errorf("a message whose headers match no binding: %v, want %v", err, amqp.NoRoute)
	}
	e.checkProperties(u, c)
	e.checkDeadLetters(u, c)
	for queue, want := range map[string][]string{
		"invoices": {"order before", "order later"},
		"berlin":   {"parcel before", "parcel later"},
		"rest":     {"offer before", "offer later"},
		"dead":     nil,
	} {
		if got := c.Drain(queue); !slices.Equal(got, want) {
			u.Errorf("%s: received %q, want %q", queue, got, want)
		}
	}
	u.shows(`"value":"delayed"`, true, "queue", "peek", "shop--rest", "--state", "delayed", "-o", "json")
}

// checkProperties expects the urgent order ahead of an older message, exactly as it was published.
func (exchanges) checkProperties(u *upgrade, c *amqpclient.Conn) {
	want := urgentOrder()
	got, properties := u.get(c, "invoices", want.Body)
	if got.Exchange != want.Exchange || got.Key != want.Key || got.Redelivered {
		u.Errorf("the urgent order is delivered as %+v", got)
	}
	for which := range amqp.PropertyCount {
		if value := properties.Get(which); value != want.Properties[which] {
			u.Errorf("property %d is %q, want %q", which, value, want.Properties[which])
		}
	}
	if headers := properties.Headers(); !bytes.Equal(headers.Sorted().Encode(), want.Headers.Sorted().Encode()) {
		u.Errorf("the headers are %#v, want %#v", headers, want.Headers)
	}
}

// checkDeadLetters rejects the requeued message, and expects it behind the release's dead letter.
func (exchanges) checkDeadLetters(u *upgrade, c *amqpclient.Conn) {
	requeued, _ := u.get(c, "invoices", "requeued")
	if !requeued.Redelivered {
		u.Error("the requeued message is not marked as redelivered")
	}
	c.Send(1, &amqp.BasicReject{Tag: requeued.Tag})
	for _, body := range []string{"rejected", "requeued"} {
		got, properties := u.get(c, "dead", body)
		headers := properties.Headers()
		_, died := headers.Get("x-death")
		queue, _ := headers.Get("x-first-death-queue")
		reason, _ := headers.Get("x-first-death-reason")
		if got.Exchange != "failed" || got.Key != "invoice" || !died || queue != "invoices" || reason != "rejected" {
			u.Errorf("the dead letter %q is delivered as %+v with the headers %v", body, got, headers)
		}
	}
}

// connect opens an AMQP connection to the first node.
func (u *upgrade) connect(vhost string) *amqpclient.Conn {
	u.Helper()
	return amqpclient.Connect(u.T, amqpclient.Options{Address: u.Cluster.Nodes[0].AMQP, VHost: vhost})
}

// get waits for the next message of a queue and checks its body. It does not acknowledge it.
func (u *upgrade) get(c *amqpclient.Conn, queue, body string) (*amqp.BasicGetOK, amqp.Properties) {
	u.Helper()
	var a amqpclient.Answer
	u.Eventually("a message in "+queue, timeout, func(context.Context) error {
		a = c.Do(&amqp.BasicGet{Queue: queue})
		if _, ok := a.Method.(*amqp.BasicGetOK); !ok {
			return errors.New("the queue is empty")
		}
		return nil
	})
	if a.Body != body {
		u.Fatalf("%s: received %q, want %q", queue, a.Body, body)
	}
	return a.Method.(*amqp.BasicGetOK), a.Properties
}
