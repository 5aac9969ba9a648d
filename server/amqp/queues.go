package amqp

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"math"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/amqp"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
	"balsa/server/stats/queuestate"
)

// queueName returns the queue that a method names.
func (ch *channel) queueName(given string) (routing.Name, *amqp.Error) {
	if given == "" && ch.lastQueue == "" {
		return routing.Name{}, amqp.Errorf(amqp.NotFound, "no previously declared queue")
	}
	return ch.conn.nameOf(cmp.Or(given, ch.lastQueue)), nil
}

// openQueue returns the queue that a method names, if the client may take messages from it.
func (ch *channel) openQueue(given string) (routing.Name, *amqp.Error) {
	name, err := ch.queueName(given)
	if err != nil {
		return name, err
	}
	state, err := ch.conn.stateFor(ch.server.state().ToRead(name)...)
	if err != nil {
		return name, err
	}
	ch.catchUp(name)
	return name, state.Reach(name, ch.conn.id)
}

// catchUpTimeout bounds catchUp, because publishes may wait for a full disk that the client is about
// to drain.
const catchUpTimeout = 3 * time.Second

// catchUp waits for earlier publishes and acknowledgements. Programs count on RabbitMQ showing them
// at once, even without confirms.
func (ch *channel) catchUp(queue routing.Name) {
	s := ch.server
	ch.conn.awaitConsumer(queue)
	ctx, cancel := context.WithTimeout(s.life, catchUpTimeout)
	defer cancel()
	ch.awaitSettlements(ctx) // first, because publishes may wait for them
	if s.counts.fullDisks.Load() == 0 {
		s.outboxes.wait(ctx, outboxKey{ch.conn.client, queue.Topic()})
	}
}

// uniqueName returns a name that nobody can guess.
func uniqueName(prefix string) string { return prefix + rand.Text()[:22] }

func (ch *channel) declareQueue(m *amqp.QueueDeclare) *amqp.Error {
	name := ch.conn.nameOf(m.Queue)
	switch {
	case strings.HasPrefix(m.Queue, replyQueue):
		return ch.answer(ch.conn.findRequester(m.Queue), m.NoWait, &amqp.QueueDeclareOK{Queue: m.Queue, Consumers: 1})
	case m.Passive:
		name.Name = cmp.Or(name.Name, ch.lastQueue)
	case strings.HasPrefix(name.Name, routing.ReservedPrefix):
		return amqp.Errorf(amqp.AccessRefused, "queue name '%s' contains reserved prefix 'amq.*'", name.Name)
	case name.Name == "":
		name.Name = uniqueName(routing.GeneratedPrefix)
	}
	waiting, err := ch.ensureQueue(name, m)
	if err != nil && err.Code == amqp.NotFound && !m.Passive { // it has just expired, or lost its last consumer
		waiting, err = ch.ensureQueue(name, m)
	}
	ch.lastQueue = name.Name
	ok := &amqp.QueueDeclareOK{Queue: name.Name, Messages: waiting}
	for range ch.server.state().ConsumersOf(name.Topic()) {
		ok.Consumers++
	}
	return ch.answer(err, m.NoWait, ok)
}

// ensureQueue finds or creates a queue, and counts its messages.
func (ch *channel) ensureQueue(name routing.Name, m *amqp.QueueDeclare) (waiting uint32, err *amqp.Error) {
	c, s, topic := ch.conn, ch.server, name.Topic()
	existed := m.Passive || s.state().Kind(topic) != routing.NoTopic
	if m.Passive {
		err = c.findQueue(name)
	} else {
		err = c.createQueue(name, m)
	}
	switch {
	case err != nil:
	case existed:
		ch.catchUp(name)
		waiting, err = c.countDeclared(name)
	case !s.isStream(name):
		err = c.subscribe(name)
	}
	if err != nil {
		return waiting, err
	}
	return waiting, cmp.Or(c.renew(name), s.state().Reach(name, c.id))
}

func (c *conn) findQueue(name routing.Name) *amqp.Error {
	c.awaitSweep(name.Topic())
	state, err := c.stateFor(routing.May(kmsg.ACLOperationDescribe, name))
	if err != nil {
		return err
	}
	return state.Reach(name, c.id)
}

func (c *conn) createQueue(name routing.Name, m *amqp.QueueDeclare) *amqp.Error {
	q := &routing.Queue{Name: name, Durable: m.Durable, AutoDelete: m.AutoDelete, Arguments: m.Arguments}
	if m.Exclusive {
		q.Exclusive, q.Durable = c.id, false
		c.keepLease()
	}
	if err := c.declare(name, q); err != nil || !m.Exclusive {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.exclusive == nil {
		c.exclusive = map[string]struct{}{}
	}
	c.exclusive[name.Topic()] = struct{}{}
	return nil
}

func (ch *channel) purge(m *amqp.QueuePurge) *amqp.Error {
	name, refused := ch.openQueue(m.Queue)
	if refused = cmp.Or(refused, ch.server.refuseStream(name, "queue.purge")); refused != nil {
		return refused
	}
	ch.conn.awaitListing(name.Topic())
	n, err := ch.conn.client.Queues.PurgeWaiting(ch.server.life, name.Topic())
	return ch.answer(queueError(name, err), m.NoWait, &amqp.QueuePurgeOK{Messages: uint32(min(n, math.MaxUint32))})
}

func (ch *channel) deleteQueue(m *amqp.QueueDelete) *amqp.Error {
	c, ok := ch.conn, &amqp.QueueDeleteOK{}
	name, err := ch.queueName(m.Queue)
	if err != nil {
		return err
	}
	c.awaitConsumer(name)
	state, err := c.stateFor(routing.May(kmsg.ACLOperationDelete, name))
	if err != nil {
		return err
	}
	op := routing.Operation{Verb: deletion(m.IfUnused), Entry: &routing.Queue{Name: name}, Connection: c.id}
	if plan, err := state.Decide(op); err != nil || plan.Empty() {
		return ch.answer(err, m.NoWait, ok)
	}
	ch.catchUp(name)
	c.awaitListing(name.Topic())
	waiting, err := c.askLeaders(name, queuestate.ConfirmAll)
	switch ok.Messages = messageCount(waiting); {
	case err != nil:
	case m.IfEmpty && !waiting.Empty:
		err = failed("%s not empty", name.AsQueue())
	case state.Queue(name.Topic()) == nil: // it may have further groups
		err = queueError(name, c.client.Queues.Drop(ch.server.life, name.Topic()))
	default:
		err = c.change(op.Verb, op.Entry)
	}
	if err != nil && err.Code == amqp.NotFound {
		err = nil
	}
	return ch.answer(err, m.NoWait, ok)
}

// checkGroup refuses a fan-out queue without a group of its own name. A new group would keep the
// queue from deleting messages.
func (c *conn) checkGroup(name routing.Name) *amqp.Error {
	if c.server.state().Queue(name.Topic()) != nil {
		return nil
	}
	err := c.client.Queues.Reads(c.server.life, name.Topic(), name.Topic())
	if other, ok := errors.AsType[*queue.GroupError](err); ok {
		if len(other.Groups) == 0 {
			return nil
		}
		return failed("%v", other)
	}
	return queueError(name, err)
}
