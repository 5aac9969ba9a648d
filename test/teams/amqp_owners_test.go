//go:build e2e

package teams

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
	"balsa/test/harness/amqpclient"
)

func TestAMQPOwners(t *testing.T) {
	n := startNode(t)
	for i, c := range []struct {
		name   string
		rights rights
		test   func(amqpPair)
	}{
		{"a publisher needs only the exchange", nil, amqpPair.publisherNeedsOnlyTheExchange},
		{"routes rest without their rights", rights{read, write}, amqpPair.routesRest},
		{"an owner leaves", rights{read}, amqpPair.ownerLeaves},
		{"a reader adopts nothing that writes", rights{read}, amqpPair.readerAdoptsNothing},
		{"dead letters wait for their right", rights{write}, amqpPair.deadLettersWait},
		{"a consumer ends with its right", rights{read}, amqpPair.consumerEnds},
		{"a transaction ends with its right", rights{write}, amqpPair.transactionEnds},
		{"a repeated binding stays with its team", rights{read, write}, amqpPair.repeatedBinding},
		{"an administrator lends no rights", nil, amqpPair.administratorLendsNothing},
		{"a reader does not close a publisher's channel", rights{read}, amqpPair.readerStopsNoPublisher},
	} {
		t.Run(c.name, func(t *testing.T) { c.test(newAMQPPair(t, n, i, c.rights)) })
	}
}

// offer publishes a message that need not reach a queue.
func (p amqpPair) offer(c *amqpclient.Conn, exchange, key, body string) {
	p.t.Helper()
	err := c.Publish(amqpclient.Message{Exchange: exchange, Key: key, Body: body})
	p.t.Logf("%q to %s: %v", body, exchange, err)
}

func (p amqpPair) publisherNeedsOnlyTheExchange() {
	p.allow(kadm.NewACLs().Topics(p.b + "events").Allow("User:" + p.a).Operations(write))
	p.connA.Do(fanout(p.b + "events"))
	must(p.t, p.connA.Publish(amqpclient.Message{Exchange: p.b + "events", Body: fromA}))
	direct := amqpclient.Message{Key: p.b + "inbox"}
	p.judge(direct, false, p.connA.Publish(direct))
	p.wantBodies(p.connB, p.b+"inbox", fromA)
}

func (p amqpPair) routesRest() {
	p.connB.Do(fanout(p.b + "news"))
	p.connA.Do(bind(p.b+"news", p.a+"inbox"), &amqp.ExchangeBind{Bind: bind(p.b+"news", p.a+"events").Bind},
		fanout(p.a+"bound"), bind(p.a+"bound", p.b+"inbox"), fanout(p.a+"spare", routing.ArgAlternate, p.b+"events"))
	publish := func(body string) {
		p.offer(p.connB, p.b+"news", "", body)
		p.offer(p.connA, p.a+"bound", "", body)
		p.offer(p.connA, p.a+"spare", "", body)
	}
	publish(early)
	p.revoke()
	publish(late)
	p.allow(p.foreignRights().Operations(read, write))
	publish("again")
	p.wantBodies(p.connA, p.a+"inbox", early, "again")
	p.wantBodies(p.connB, p.b+"inbox", early, early, "again", "again")
}

func (p amqpPair) deadLettersWait() {
	queues := []*amqp.QueueDeclare{
		declare(p.a+"1", routing.ArgDeadLetterExchange, p.b+"events"),
		declare(p.a+"2", routing.ArgDeadLetterExchange, "", routing.ArgDeadLetterKey, p.b+"inbox"),
		declare(p.a+"3", routing.ArgDeadLetterExchange, ""), // the message names its queue
		declare(p.a+"4", routing.ArgDeadLetterExchange, p.a+"onward"),
	}
	p.connA.Do(fanout(p.a+"onward"), bind(p.a+"onward", p.b+"inbox"))
	for _, q := range queues {
		p.connA.Do(q, bind(p.a+"events", q.Queue))
	}
	p.revoke()
	p.offer(p.connA, p.a+"events", p.b+"inbox", fromA)
	for _, q := range queues {
		got := p.connA.Do(&amqp.BasicGet{Queue: q.Queue}).Method.(*amqp.BasicGetOK)
		p.connA.Send(1, &amqp.BasicReject{Tag: got.Tag})
		p.wantBodies(p.connA, q.Queue)
	}
	time.Sleep(time.Second) // for dead letters that must not come
	if p.wantBodies(p.connB, p.b+"inbox"); p.t.Failed() {
		return
	}
	p.allow(p.foreignRights().Operations(write))
	p.connB.Do(&amqp.BasicConsume{Queue: p.b + "inbox"})
	for range queues {
		_, err := p.connB.Delivery()
		must(p.t, err)
	}
}

func (p amqpPair) consumerEnds() {
	p.allow(kadm.NewACLs().Groups(p.b).Allow("User:" + p.a).Operations(read))
	p.connA.Do(&amqp.BasicConsume{Queue: p.b + "inbox", NoAck: true})
	p.offer(p.connB, p.b+"events", "", early)
	_, err := p.connA.Delivery()
	must(p.t, err)
	p.wantBodies(p.connA, p.a+"inbox") // by now the message is acknowledged
	p.revoke()
	p.offer(p.connB, p.b+"events", "", late)
	a, err := p.connA.Delivery()
	p.judge(a.Body, false, err)
}

func (p amqpPair) transactionEnds() {
	_, err := p.connA.CallOn(2, &amqp.ChannelOpen{}, &amqp.TxSelect{})
	must(p.t, err)
	p.connA.Write(amqpclient.Message{Key: p.b + "inbox", Body: fromA}.Frames(2))
	_, err = p.connA.CallOn(2, &amqp.BasicQos{})
	must(p.t, err)
	p.revoke()
	_, err = p.connA.CallOn(2, &amqp.TxCommit{})
	p.judge("tx.commit", false, err)
	p.wantBodies(p.connB, p.b+"inbox")
}

func (p amqpPair) repeatedBinding() {
	p.connA.Do(bind(p.b+"events", p.b+"inbox"))
	p.revoke()
	p.offer(p.connB, p.b+"events", "", secret)
	p.wantBodies(p.connB, p.b+"inbox", secret)
}

// With the default exchange as the alternate one, each message names its queue.
func (p amqpPair) administratorLendsNothing() {
	open := fanout(p.a+"open", routing.ArgAlternate, "")
	p.connA.Do(open)
	same := &routing.Exchange{Name: named(open.Exchange), Type: open.Type, Arguments: open.Arguments}
	must(p.t, p.operate(p.client.SeedBrokers()[0].Request, routing.Operation{Verb: routing.Declare, Entry: same}))
	p.offer(p.connA, open.Exchange, p.b+"inbox", fromA)
	p.wantBodies(p.connB, p.b+"inbox")
}

func (p amqpPair) readerStopsNoPublisher() {
	teamA := kadm.NewClient(dial(p.t, p.node.kafka, login(p.a)))
	_, err := teamA.CreateTopic(p.ctx, 1, 1, map[string]*string{"max.message.bytes": new("100")}, p.a+"narrow")
	must(p.t, err)
	p.connA.Do(bind(p.b+"events", p.a+"narrow"))
	if err := p.connB.Publish(amqpclient.Message{Exchange: p.b + "events", Body: secret}); amqpclient.Code(err) != 0 {
		p.t.Fatal(err)
	}
	p.wantBodies(p.connB, p.b+"inbox", secret)
}
