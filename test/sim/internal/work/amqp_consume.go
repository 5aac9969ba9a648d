package work

import (
	"cmp"
	"math/rand/v2"
	"time"

	"balsa/protocol/amqp"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
)

// longHold is longer than a lease lasts without a renewal.
const longHold = 17 * time.Second

// consumer is a channel that gets messages. An acknowledgement has no answer, so only a later
// commit-ok or close-ok proves that it was taken, and that the channel has held the message until then.
type consumer struct {
	*amqpConn
	work *amqpWork

	active   time.Duration // when the first basic.deliver came
	held     []heldMessage
	unproven []heldMessage // decided
}

type heldMessage struct {
	history.Event // a Receive, or a Dead
	tag           uint64
	number        int // of the event
	decision      call
}

func (w *amqpWork) newConsumer(conn *amqpConn) *consumer {
	c := &consumer{amqpConn: conn, work: w}
	c.pushed = c.receive
	return c
}

// receive records a delivery. A dead letter may be stored twice, so only its arrival counts.
func (c *consumer) receive(in incoming) {
	headers := in.properties.Headers()
	earlier, _ := headers.Int("x-delivery-count")
	h := heldMessage{Event: history.Event{
		Op: history.Receive, Client: c.client.Name, Begin: longAgo, End: in.at, Outcome: history.OK, Offset: -1,
		Topic: c.work.jobs, Group: c.work.jobs, Channel: c.channel, ID: history.IDOf(in.body), Count: int(earlier) + 1,
	}}
	var redelivered bool
	var exchange string
	switch m := in.method.(type) {
	case *amqp.BasicDeliver:
		h.tag, redelivered, exchange, h.Key = m.Tag, m.Redelivered, m.Exchange, m.Key
		c.active = cmp.Or(c.active, in.at)
	case *amqp.BasicGetOK:
		h.tag, redelivered, exchange, h.Key = m.Tag, m.Redelivered, m.Exchange, m.Key
	}
	if exchange == "" { // the routing key is the queue's name, and not the record's key
		h.Key, _ = amqp.Lookup[string](headers, "balsa.key")
	}
	if reason, died := amqp.Lookup[string](headers, "x-first-death-reason"); died {
		h.Op, h.Label = history.Dead, reason
	} else if redelivered {
		h.Label = history.Redelivered
	}
	h.number = c.client.History.Add(h.Event)
	c.held = append(c.held, h)
}

// decide ends the n oldest deliveries with one method.
func (c *consumer) decide(op history.Op, n int) {
	if n == 0 || c.err != nil {
		return
	}
	tag := c.held[n-1].tag
	c.noteDecision(op, n)
	switch {
	case op == history.Accept:
		c.sendOn(1, &amqp.BasicAck{Tag: tag, Multiple: n > 1})
	case n == 1:
		c.sendOn(1, &amqp.BasicReject{Tag: tag, Requeue: op == history.Release})
	default:
		c.sendOn(1, &amqp.BasicNack{Tag: tag, Multiple: true, Requeue: op == history.Release})
	}
}

func (c *consumer) noteDecision(op history.Op, n int) {
	for _, h := range c.held[:n] {
		if h.Op == history.Receive {
			h.Until = c.client.History.Now()
			h.decision = c.client.begin(history.Event{
				Op: op, Topic: h.Topic, Group: h.Group, Channel: h.Channel, ID: h.ID, Count: h.Count, Offset: -1,
			})
			c.unproven = append(c.unproven, h)
		}
	}
	c.held = c.held[n:]
}

// prove calls a method whose answer proves the earlier decisions.
func (c *consumer) prove(m amqp.Method) {
	c.call(m)
	for _, h := range c.unproven {
		if h.decision.end(c.err) == nil {
			c.client.History.Update(h.number, func(e *history.Event) { e.Until = h.Until })
		}
	}
	c.unproven = nil
}

// close closes the channel, which requeues its messages.
func (c *consumer) close() {
	c.poll()
	c.noteDecision(history.Release, len(c.held))
	e := history.Event{
		Op: history.Active, Topic: c.work.jobs, Channel: c.channel, Offset: -1,
		Begin: c.active, End: c.client.History.Now(),
	}
	if c.prove(&amqp.ChannelClose{}); c.err == nil && e.Begin > 0 {
		c.client.note(e)
	}
}

// consume is a session with one channel after another. It ends by dropping its socket.
func (w *amqpWork) consume(conn *amqpConn) {
	for {
		c := w.newConsumer(conn)
		if c.process(); !c.client.proving && rand.IntN(5) == 0 {
			return
		}
		if c.close(); !c.goesOn() {
			return
		}
		c.openChannel()
	}
}

// process gets and decides messages for a while.
func (c *consumer) process() {
	transacted, gets := rand.IntN(3) == 0, rand.IntN(6) == 0 && !c.work.Has(plan.SingleActive)
	if transacted {
		c.call(&amqp.TxSelect{})
	}
	if !gets {
		c.call(&amqp.BasicQos{Count: pick[uint16](1, 4, 10, 10)}, &amqp.BasicConsume{Queue: c.work.jobs})
	}
	for rand.IntN(12) > 0 && c.goesOn() {
		if c.poll(); gets {
			c.call(&amqp.BasicGet{Queue: c.work.jobs})
		}
		for kept := pick(0, 0, 0, 1); len(c.held) > kept && c.err == nil; {
			op := pick(history.Accept, history.Accept, history.Accept, history.Accept, history.Release, history.Reject)
			c.decide(op, 1+rand.IntN(len(c.held)-kept))
		}
		if transacted {
			c.prove(&amqp.TxCommit{})
		}
	}
}

// hold is a session that keeps two messages for longer than longHold.
func (w *amqpWork) hold(conn *amqpConn) {
	c := w.newConsumer(conn)
	c.call(&amqp.BasicQos{Count: 2}, &amqp.BasicConsume{Queue: w.jobs})
	for (len(c.held) == 0 || w.History.Now() < c.held[0].End+longHold) && c.goesOn() {
		c.poll()
	}
	c.decide(history.Accept, rand.IntN(len(c.held)+1))
	c.close()
}

// drain accepts the messages that wait in a queue.
func (w *amqpWork) drain(client *Client, name string) error {
	c := w.newConsumer(client.dialAMQP())
	defer c.drop()
	c.call(&amqp.BasicConsume{Queue: name})
	for c.err == nil && client.sleep(200*time.Millisecond) && len(c.inbox) > 0 {
		c.poll()
		c.decide(history.Accept, len(c.held))
	}
	c.close()
	return c.err
}
