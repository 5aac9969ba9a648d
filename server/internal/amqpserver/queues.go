package amqpserver

import (
	"cmp"
	"context"
	"crypto/rand"
	"math"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/internal/amqp"
	"balsa/internal/rules/kafkaerr"
	"balsa/internal/rules/routing"
	"balsa/internal/timers"
	"balsa/protocol/queue"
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
	state, err := ch.conn.stateFor(routing.ToConsume(name)...)
	if err != nil {
		return name, err
	}
	ch.catchUp(name)
	return name, state.ReachQueue(name, ch.conn.id)
}

// catchUpTimeout bounds catchUp, because publishes may wait for a full disk that the client is about
// to drain.
const catchUpTimeout = 3 * time.Second

// catchUp waits for earlier publishes and acknowledgements. Programs count on RabbitMQ showing them
// at once, even without confirms.
func (ch *channel) catchUp(queue routing.Name) {
	s := ch.server
	ctx, cancel := context.WithTimeout(s.life, catchUpTimeout)
	defer cancel()
	if s.counts.fullDisks.Load() == 0 {
		s.outboxes.wait(ctx, outboxKey{ch.conn.client, queue.Topic()})
	}
	s.settlements.wait(ctx, ch)
}

// uniqueName returns a name that nobody can guess.
func uniqueName(prefix string) string { return prefix + rand.Text()[:22] }

func (ch *channel) declareQueue(m *amqp.QueueDeclare) *amqp.Error {
	c, s := ch.conn, ch.server
	if strings.HasPrefix(m.Queue, replyQueue) {
		return ch.answer(c.findRequester(m.Queue), m.NoWait, &amqp.QueueDeclareOK{Queue: m.Queue, Consumers: 1})
	}
	name := c.nameOf(m.Queue)
	existed := s.state().Kind(name.Topic()) != routing.NoTopic
	var err *amqp.Error
	switch {
	case m.Passive:
		name.Name = cmp.Or(name.Name, ch.lastQueue)
		err = c.findQueue(name)
	case strings.HasPrefix(name.Name, routing.ReservedPrefix):
		err = amqp.Errorf(amqp.AccessRefused, "queue name '%s' contains reserved prefix 'amq.*'", name.Name)
	default:
		name.Name = cmp.Or(name.Name, uniqueName("amq.gen-"))
		err = c.createQueue(name, m)
	}
	if err != nil {
		return err
	}
	ch.lastQueue = name.Name
	ok := &amqp.QueueDeclareOK{Queue: name.Name}
	if !existed && !m.Passive {
		return ch.answer(queueError(name, c.client.Queues.Subscribe(s.life, name.Topic(), name.Topic())), m.NoWait, ok)
	}
	if err := s.use(name); err != nil {
		return err
	}
	ch.catchUp(name)
	ok.Messages, err = c.countWaiting(name)
	for range s.state().ConsumersOf(name.Topic()) {
		ok.Consumers++
	}
	return ch.answer(err, m.NoWait, ok)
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

// countWaiting returns the number of messages that are ready for delivery.
func (c *conn) countWaiting(name routing.Name) (uint32, *amqp.Error) {
	var n int64
	var err error
	timers.FollowLeader(c.alive, queue.DefaultPatience, func() bool {
		n, err = c.askForWaiting(name.Topic())
		return err != nil && queue.Temporary(err)
	})
	return uint32(min(n, math.MaxUint32)), queueError(name, err)
}

func (c *conn) askForWaiting(topic string) (n int64, _ error) {
	ctx, queues := c.server.life, c.client.Queues
	groups, err := queues.Describe(ctx, topic)
	if err == nil && len(groups[topic][topic]) == 0 && c.server.state().Queue(topic) != nil {
		err = queues.Subscribe(ctx, topic, topic) // its declaration is under way, or was interrupted
	}
	if err != nil && !kafkaerr.IsDenied(err) {
		return 0, err
	}
	if len(groups[topic][topic]) == 0 { // a stream, or the client may not see the group
		stored, err := queues.Stored(ctx, topic)
		for _, p := range stored {
			n += p.Messages
		}
		return n, err
	}
	for _, partitions := range groups[topic] {
		for _, p := range partitions {
			if p.Err != nil {
				return 0, p.Err
			}
			n += max(p.Lag-max(p.InFlight, 0)-max(p.Delayed, 0), 0)
		}
	}
	return n, nil
}

func (ch *channel) purge(m *amqp.QueuePurge) *amqp.Error {
	name, refused := ch.openQueue(m.Queue)
	if refused != nil {
		return refused
	}
	n, err := ch.conn.client.Queues.PurgeWaiting(ch.server.life, name.Topic())
	return ch.answer(queueError(name, err), m.NoWait, &amqp.QueuePurgeOK{Messages: uint32(min(n, math.MaxUint32))})
}

func (ch *channel) deleteQueue(m *amqp.QueueDelete) *amqp.Error {
	c, ok := ch.conn, &amqp.QueueDeleteOK{}
	name, err := ch.queueName(m.Queue)
	if err != nil {
		return err
	}
	state, err := c.stateFor(routing.May(kmsg.ACLOperationDelete, name))
	if err != nil {
		return err
	}
	op := routing.Operation{Verb: deletion(m.IfUnused), Entry: &routing.Queue{Name: name}, Connection: c.id}
	if plan, err := state.Decide(op); err != nil || plan.Empty() {
		return ch.answer(err, m.NoWait, ok)
	}
	ch.catchUp(name)
	switch ok.Messages, err = c.countWaiting(name); {
	case err != nil:
	case m.IfEmpty && ok.Messages > 0:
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
