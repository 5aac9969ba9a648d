package amqp

import (
	"cmp"
	"math"
	"slices"
	"time"

	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
	"balsa/server/metadata"
	"balsa/server/queue/flow"
	"balsa/server/queue/push"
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
	if m.Global {
		ch.shared.limit = int(m.Count)
	} else {
		ch.prefetch, ch.shared.limit = int(m.Count), 0
	}
	// Celery raises its prefetch for each task with an ETA. It asks for a global one only if the broker
	// calls itself RabbitMQ 3, so its running consumers would stall.
	if !m.Global && c.product == "py-amqp" {
		for _, running := range ch.consumers {
			running.credit.limit = ch.prefetch
		}
	}
	ch.refreshConsumers()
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
	c.keepLease()
	ok := &amqp.BasicConsumeOK{Consumer: tag}
	if m.Queue == replyQueue {
		return ch.answer(ch.consumeReplies(tag, m.NoAck), m.NoWait, ok)
	}
	name, err := ch.openQueue(m.Queue)
	if err != nil {
		return err
	}
	sub := &consumer{
		reader: reader{channel: ch, queue: name}, tag: tag, noAck: m.NoAck, credit: credit{limit: ch.prefetch},
		entry: routing.Consumer{Queue: name, ID: s.newHolder(), Exclusive: m.Exclusive}, unanswered: !m.NoWait,
	}
	if m.NoAck {
		sub.kind = flow.DeliveredNoAck
	}
	if err := sub.readArguments(m.Arguments); err != nil {
		return err
	}
	if err := sub.prepare(m.Arguments); err != nil {
		return err
	}
	if err := ch.register(sub); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if ch.consumers == nil {
		ch.consumers = map[string]*consumer{}
	}
	ch.consumers[tag] = sub
	sub.follow(s.Machine.Image(), false)
	c.awaitLeaders(sub.sessions) // so that the consumer misses no message that follows consume-ok
	sub.answer()
	return nil
}

// readArguments reads the arguments of basic.consume.
func (c *consumer) readArguments(arguments amqp.Table) (err *amqp.Error) {
	number := func(name string) int64 {
		value, given := arguments.Get(name)
		n, ok := amqp.Int(value)
		if given && !ok {
			err = failed(`invalid arg '%s' for %s: "expected integer, got %s"`,
				name, c.queue.AsQueue(), amqp.TypeName(value))
		}
		return n
	}
	c.priority = number("x-priority")
	image := c.channel.server.Machine.Image()
	if q := image.Routing.Queue(c.queue.Topic()); q.SingleActive() {
		if !q.Quorum() {
			c.priority = 0
		}
		c.entry.Rank = routing.AskRank(c.priority)
	}
	c.timeout = time.Duration(min(max(number(routing.ArgConsumerTimeout), 0), math.MaxInt32)) * time.Millisecond
	return err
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
	if ch.conn.storeAhead(sub) {
		return nil
	}
	ch.conn.awaitConsumer(sub.queue)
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
		ch.conn.awaitConsumer(sub.queue)
		if q := s.state().Queue(sub.queue.Topic()); q.IsExclusive() && q.AutoDelete {
			ch.conn.awaitListing(sub.queue.Topic())
		}
		if sub.wasReplaced() {
			ch.conn.fail(errTakenForDead, 0)
		}
		if s.state().Has(&sub.entry) {
			ops = append(ops, routing.Operation{Verb: ch.conn.consumerEnd(), Entry: &sub.entry})
		}
	}
	s.cleanUp(ops)
	ch.conn.free(len(consumers) * consumerBytes)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, sub := range consumers {
		delete(s.consumers, sub.entry.ID.Number)
		s.left.Add(sub.queue.Topic())
	}
}

// consumerEnd returns the verb that removes a consumer of the connection.
func (c *conn) consumerEnd() routing.Verb {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failed {
		return routing.Lose
	}
	return routing.Delete
}

// wasReplaced reports whether the controller has removed a stopped single active consumer, which this node
// took for active until the end. Its client must learn that it may have had a successor meanwhile.
func (c *consumer) wasReplaced() bool {
	s, topic := c.channel.server, c.queue.Topic()
	c.channel.conn.mu.Lock()
	wasActive := c.active
	c.channel.conn.mu.Unlock()
	if !wasActive || !s.state().Queue(topic).SingleActive() || s.Contact.Confirm(s.life) != nil {
		return false
	}
	state := s.state()
	return state.Queue(topic).SingleActive() && !state.Has(&c.entry)
}

// stopConsumers returns when some consumers deliver no more, and the messages that were on their way are
// back in the queue. Their delivered messages stay unacknowledged.
func (ch *channel) stopConsumers(consumers ...*consumer) {
	ch.conn.mu.Lock()
	defer ch.conn.mu.Unlock()
	var closed []*push.Session
	for _, sub := range consumers {
		delete(ch.consumers, sub.tag)
		closed = append(closed, sub.stop()...)
	}
	ch.conn.awaitLeaders(closed)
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

// follow brings a consumer up to date with the metadata. wasAway says that the cluster may have taken
// this node for dead. The caller holds conn.mu.
func (c *consumer) follow(image *metadata.Image, wasAway bool) {
	ch := c.channel
	if c.stopped {
		return
	}
	wasActive := c.active
	if c.active = image.Routing.Active(&c.entry) || c.isAhead(image); c.active || image.Routing.Has(&c.entry) {
		if err := c.start(image); err != nil {
			c.stop()
			ch.failLater(err, consumeID)
		}
		if !wasActive {
			c.refresh()
		}
		return
	}
	own := c.queue.Topic()
	queueStays := slices.ContainsFunc(c.stop(), func(s *push.Session) bool {
		return s.Topic.Name == own && !s.Deleted()
	})
	if wasAway || queueStays || c.stream.existsIn(image) {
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
