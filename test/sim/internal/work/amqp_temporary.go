package work

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
	"balsa/test/internal/history"
)

const temporaryPrefix = "temporary."

// subscribe is a session with an exclusive or auto-delete queue, its binding and its consumer.
func (w *amqpWork) subscribe(conn *amqpConn) {
	c, name, exclusive := conn.client, temporaryPrefix+conn.channel, rand.IntN(2) == 0
	conn.pushed = func(incoming) {}
	conn.call(
		&amqp.QueueDeclare{Queue: name, Exclusive: exclusive, AutoDelete: !exclusive},
		bind(name, topicExchange, "*.new"), &amqp.BasicConsume{Queue: name, NoAck: true},
	)
	if conn.err != nil {
		return
	}
	w.consumed.Store(name, true)
	for end := w.History.Now() + rand.N(w.Plan.Duration); w.History.Now() < end && conn.goesOn(); {
		conn.poll()
	}
	if c.proving {
		checkSubscription(conn, name)
	}
	if rand.IntN(2) == 0 {
		conn.sendOn(0, &amqp.ConnectionClose{})
		conn.answer()
	}
}

// checkSubscription checks that a live connection still has its queue, binding and consumer.
func checkSubscription(conn *amqpConn, name string) {
	c := conn.client
	err := c.Await("a live connection", func(ctx context.Context) error {
		t, err := routing.Describe(ctx, c.Kafka().Request)
		if conn.call(&amqp.BasicQos{}); conn.err != nil {
			return nil //nolint:nilerr // the connection has ended
		}
		if err == nil && (t.Queue(name) == nil || !t.InUse(name) || len(slices.Collect(t.BindingsTo(name))) == 0) {
			err = fmt.Errorf("%s: it has lost the queue %s, its binding or its consumer", history.Malformed, name)
		}
		return err
	})
	conn.fail(err)
}

// awaitSweep waits until nothing is left of the connections, which have all ended. An auto-delete
// queue stays if it never had a consumer.
func (w *amqpWork) awaitSweep(c *Client) error {
	return c.Await("an ended connection leaves something behind", func(ctx context.Context) error {
		t, err := routing.Describe(ctx, c.Kafka().Request)
		if err != nil {
			return err
		}
		for entry := range t.All() {
			if w.isLeftOver(t, entry) {
				return fmt.Errorf("%T %+v", entry, entry)
			}
		}
		topics, err := c.Admin().ListTopics(ctx)
		for name := range topics {
			if strings.HasPrefix(name, temporaryPrefix) && t.Queue(name) == nil {
				return fmt.Errorf("the topic %s", name)
			}
		}
		return err
	})
}

func (w *amqpWork) isLeftOver(t routing.Topology, entry routing.Entry) bool {
	switch e := entry.(type) {
	case *routing.Queue:
		_, consumed := w.consumed.Load(e.Name.Name)
		return consumed || e.IsExclusive()
	case *routing.Binding:
		return t.Queue(e.Target().Topic()) == nil
	case *routing.Consumer:
		return true
	}
	return false
}
