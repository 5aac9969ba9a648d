package amqpserver

import (
	"cmp"
	"time"

	"balsa/internal/amqp"
	"balsa/internal/rules/routing"
	"balsa/internal/timers"
	"balsa/protocol/queue"
)

// spinWait is how long a basic.get waits for a message, if the last one has just found the same queue
// empty. Programs that poll in a loop expect a message within a few attempts, and here it takes a commit.
const spinWait = 25 * time.Millisecond

// getter is the state of a channel's basic.get.
type getter struct {
	receiver

	empty   routing.Name // the queue that was empty last
	emptyAt time.Time
}

func (ch *channel) get(m *amqp.BasicGet) *amqp.Error {
	c := ch.conn
	name, refused := ch.openQueue(m.Queue)
	if refused != nil {
		return refused
	}
	if q := ch.server.state().Queue(name.Topic()); q.Quorum() && q.SingleActive() {
		return amqp.Errorf(amqp.ResourceLocked, "cannot obtain access to locked %s. basic.get operations "+
			"are not supported by quorum queues with single active consumer", name.AsQueue())
	}
	if refused := cmp.Or(c.checkGroup(name), ch.server.use(name)); refused != nil {
		return refused
	}
	c.awaitOutput()
	var messages []queue.Message
	var err error
	var wait time.Duration
	if ch.getter.empty == name && time.Since(ch.getter.emptyAt) < spinWait {
		wait = spinWait
	}
	timers.FollowLeader(c.alive, queue.DefaultPatience, func() bool {
		messages, err = ch.getter.receive(ch.server.life, c, name, 1, wait)
		return err != nil && queue.Temporary(err)
	})
	if len(messages) == 0 {
		ch.getter.empty, ch.getter.emptyAt = name, time.Now()
		return ch.answer(queueError(name, err), false, &amqp.BasicGetEmpty{})
	}
	if refused = ch.sendGot(name, &messages[0], m.NoAck); refused != nil {
		ch.getter.returnUnseen(c, messages)
	}
	return refused
}

func (ch *channel) sendGot(from routing.Name, m *queue.Message, noAck bool) *amqp.Error {
	c := ch.conn
	waiting, err := c.countWaiting(from)
	if err != nil {
		return err
	}
	content := contentOf(m, from, ch.server.state().Queue(from.Topic()).Quorum())
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.writable() {
		return amqp.Errorf(amqp.ConnectionForced, "the connection has ended")
	}
	if err := c.checkOutbound(len(content.Body)); err != nil {
		return amqp.Errorf(amqp.ResourceError, "%v", err)
	}
	if err := c.take(unackedBytes); err != nil {
		return err
	}
	c.sendContent(ch.number, &amqp.BasicGetOK{
		Tag: ch.track(m, nil, noAck), Redelivered: m.Deliveries > 1,
		Exchange: content.Exchange, Key: content.Key, Messages: waiting.ready,
	}, &content)
	return nil
}
