package amqp

import (
	"time"

	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
	"balsa/server/metadata"
	"balsa/server/queue/push"
)

// consumer passes the messages that the leaders of a queue push on to its client. It implements
// push.Consumer.
type consumer struct {
	reader
	tag    string
	noAck  bool
	entry  routing.Consumer
	stream *streamReader // fetches in place of the sessions; nil: it reads a queue

	// Guarded by conn.mu:
	unanswered bool // its client waits for consume-ok
	stopped    bool
	active     bool // see routing.Topology.Active
	credit     credit
	needs      int // bytes of output for which it waits; see starve
}

var _ push.Consumer = (*consumer)(nil)

// answer sends consume-ok, unless that is done. The caller holds conn.mu.
func (c *consumer) answer() {
	if c.unanswered {
		c.unanswered = false
		c.channel.conn.send(c.channel.number, &amqp.BasicConsumeOK{Consumer: c.tag})
	}
}

// Deliver sends as many messages as the client takes.
func (c *consumer) Deliver(from *push.Session, messages []push.Message) (taken int) {
	ch, conn := c.channel, c.channel.conn
	n := min(len(messages), c.allowed())
	defer func() { c.noteTurn(from, len(messages), taken, n < len(messages)) }()
	if n == 0 {
		return 0
	}
	if conn.take(n*unackedBytes) != nil {
		c.starve(0)
		return 0
	}
	c.answer()
	rules, now := c.currentRules(), time.Now()
	for i := range messages[:n] {
		m := &messages[i]
		if !conn.hasOutputRoom(len(m.Value)) {
			conn.free((n - i) * unackedBytes)
			c.starve(len(m.Value))
			return i
		}
		d := &delivery{from: from, lock: m.Lock, reader: &c.reader, sent: now}
		if !c.noAck {
			d.consumer = c
		}
		content := contentOf(m, c.queue, rules.quorum)
		conn.sendContent(ch.number, &amqp.BasicDeliver{
			Consumer: c.tag, Tag: ch.track(d, c.noAck), Redelivered: m.Lock.DeliveryCount > 1,
			Exchange: content.Exchange, Key: content.Key,
		}, &content)
	}
	return n
}

// Failed closes the channel if the client may not read the queue. Other errors may pass.
func (c *consumer) Failed(from *push.Session, err error) {
	c.channel.leaveLine(from)
	if refused := c.refusal(from, err); refused != nil && !c.stopped {
		c.unanswered = false
		c.stop()
		c.channel.failLater(refused, consumeID)
	}
}

// start begins to read the partitions that an image adds. The caller holds conn.mu.
func (c *consumer) start(image *metadata.Image) *amqp.Error {
	if c.stream != nil {
		return c.stream.open(image)
	}
	return c.open(image, c)
}

// refresh follows a growth of the demand. The caller holds conn.mu.
func (c *consumer) refresh() {
	c.reader.refresh()
	c.stream.wake()
}

// stop ends the deliveries, and returns the sessions that there were. The caller holds conn.mu.
func (c *consumer) stop() []*push.Session {
	c.stopped = true
	c.stream.close()
	return c.close()
}
