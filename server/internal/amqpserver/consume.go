package amqpserver

import (
	"cmp"
	"context"

	"balsa/internal/amqp"
	"balsa/internal/rules/routing"
)

var consumeID = amqp.IDOf(&amqp.BasicConsume{})

// qos sets the prefetch count of later consumers, or that of the whole channel.
func (ch *channel) qos(m *amqp.BasicQos) *amqp.Error {
	if m.Size != 0 {
		return amqp.Errorf(amqp.NotImplemented, "prefetch_size!=0 (%d)", m.Size)
	}
	c := ch.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	c.send(ch.number, &amqp.BasicQosOK{})
	// Celery raises its prefetch for each task with an ETA. It asks for a global one only if the broker
	// calls itself RabbitMQ 3, so its workers would stall.
	if m.Global || c.product == "py-amqp" {
		ch.shared.limit = int(m.Count)
	} else {
		ch.prefetch, ch.shared.limit = int(m.Count), 0
	}
	for _, running := range ch.consumers {
		running.wake()
	}
	return nil
}

func (ch *channel) consume(m *amqp.BasicConsume) *amqp.Error {
	c, s := ch.conn, ch.server
	tag := cmp.Or(m.Consumer, uniqueName("amq.ctag-"))
	c.mu.Lock()
	taken := ch.consumers[tag] != nil || ch.replyTag == tag
	c.mu.Unlock()
	if taken {
		return amqp.Errorf(amqp.NotAllowed, "attempt to reuse consumer tag '%s'", tag)
	}
	ok := &amqp.BasicConsumeOK{Consumer: tag}
	if m.Queue == replyQueue {
		return ch.answer(ch.consumeReplies(tag, m.NoAck), m.NoWait, ok)
	}
	name, err := ch.openQueue(m.Queue)
	if err == nil {
		err = c.checkGroup(name)
	}
	if err != nil {
		return err
	}
	sub := &consumer{
		channel: ch, tag: tag, noAck: m.NoAck, credit: credit{limit: ch.prefetch},
		entry: routing.Consumer{Queue: name, ID: s.newHolder(), Exclusive: m.Exclusive},
		woken: make(chan struct{}, 1), ended: make(chan struct{}),
	}
	sub.running, sub.stop = context.WithCancel(c.alive)
	if err := ch.answer(ch.register(sub), m.NoWait, ok); err != nil {
		sub.stop()
		return err
	}
	c.mu.Lock()
	if ch.consumers == nil {
		ch.consumers = map[string]*consumer{}
	}
	ch.consumers[tag] = sub
	sub.follow(false)
	c.mu.Unlock()
	go sub.run()
	return nil
}

// register adds a consumer to the topology.
func (ch *channel) register(sub *consumer) *amqp.Error {
	s := ch.server
	if err := ch.conn.take(consumerBytes); err != nil {
		return err
	}
	s.mu.Lock()
	s.consumers[sub.entry.ID.Number] = ch.conn // first, or a sweep would remove the entry
	s.mu.Unlock()
	err := ch.conn.declare(sub.entry.Queue, &sub.entry)
	if err != nil {
		ch.unregister(sub)
	}
	return err
}

// unregister removes stopped consumers from the topology.
func (ch *channel) unregister(consumers ...*consumer) {
	s := ch.server
	var ops []routing.Operation
	for _, sub := range consumers {
		if s.state().Has(&sub.entry) {
			ops = append(ops, routing.Operation{Verb: routing.Delete, Entry: &sub.entry})
		}
	}
	s.cleanUp(ops)
	ch.conn.free(len(consumers) * consumerBytes)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, sub := range consumers {
		delete(s.consumers, sub.entry.ID.Number)
	}
}

// stopConsumers returns when some consumers deliver no more. Their messages stay unacknowledged.
func (ch *channel) stopConsumers(consumers ...*consumer) {
	ch.conn.mu.Lock()
	for _, sub := range consumers {
		delete(ch.consumers, sub.tag)
		sub.stop()
	}
	ch.conn.mu.Unlock()
	for _, sub := range consumers {
		<-sub.ended
	}
}

// cancel handles basic.cancel. An unknown tag is no error.
func (ch *channel) cancel(tag string) {
	ch.conn.mu.Lock()
	sub, replies := ch.consumers[tag], ch.replyTag == tag
	ch.conn.mu.Unlock()
	if replies {
		ch.stopReplies()
	}
	if sub != nil {
		ch.stopConsumers(sub)
		ch.awaitSettlements(ch.server.life)
		ch.unregister(sub)
	}
}

// follow brings a consumer up to date with the topology. wasAway says that the cluster may have taken
// this node for dead. The caller holds conn.mu.
func (c *consumer) follow(wasAway bool) {
	ch, topology := c.channel, c.channel.server.Machine.Image().Routing
	if active := topology.Active(&c.entry); active != c.active {
		c.active = active
		c.wake()
	}
	if c.active || c.running.Err() != nil || topology.Has(&c.entry) {
		return
	}
	if c.stop(); wasAway {
		ch.conn.failLocked(errTakenForDead, 0)
		return
	}
	ch.enqueue(command{run: func() { // its queue was deleted
		ch.conn.mu.Lock()
		current := ch.consumers[c.tag] == c
		ch.conn.mu.Unlock()
		if current {
			ch.cancel(c.tag)
			_ = ch.answer(nil, !ch.conn.wantsCancel, &amqp.BasicCancel{Consumer: c.tag, NoWait: true})
		}
	}})
}
