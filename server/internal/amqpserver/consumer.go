package amqpserver

import (
	"context"
	"time"

	"balsa/internal/amqp"
	"balsa/internal/rules/routing"
	"balsa/internal/timers"
	"balsa/protocol/queue"
)

const (
	// maxFetch bounds the messages of one fetch.
	maxFetch = 1000
	// fetchWait is how long an idle consumer keeps its view of the queue's subscriptions.
	fetchWait = 15 * time.Second
	// fetchPause follows a fetch that has failed.
	fetchPause = 100 * time.Millisecond
)

// credit is a prefetch count, and the deliveries that use it.
type credit struct{ limit, used int }

// left returns how many messages one fetch may have.
func (c credit) left() int {
	if c.limit == 0 {
		return maxFetch
	}
	return min(max(c.limit-c.used, 0), maxFetch)
}

// consumer fetches messages from a queue, and pushes them to its client.
type consumer struct {
	channel *channel
	tag     string
	noAck   bool
	entry   routing.Consumer

	// Used by run only:
	receiver receiver
	lingers  bool // mayLinger, by the metadata of version
	version  uint64

	running context.Context
	stop    context.CancelFunc
	ended   chan struct{} // closed when run has returned
	woken   chan struct{} // capacity 1: wanted may have grown

	// Guarded by conn.mu:
	active bool // see routing.Topology.Active
	credit credit
}

func (c *consumer) wake() {
	select {
	case c.woken <- struct{}{}:
	default:
	}
}

// refund returns the credit of a delivery. c may be nil. The caller holds conn.mu.
func (c *consumer) refund() {
	if c == nil {
		return
	}
	ch := c.channel
	if ch.shared.left() == 0 {
		for _, other := range ch.consumers {
			other.wake()
		}
	}
	c.credit.used--
	ch.shared.used--
	c.wake()
}

// wanted returns how many messages the client takes now. The caller holds conn.mu.
func (c *consumer) wanted() int {
	switch {
	case !c.active || c.running.Err() != nil || !c.channel.conn.writable():
		return 0
	case c.noAck:
		return maxFetch
	}
	return min(c.credit.left(), c.channel.shared.left())
}

// awaitDemand returns the size of the next fetch, or 0 when the consumer is stopped.
func (c *consumer) awaitDemand() int {
	conn := c.channel.conn
	for {
		conn.mu.Lock()
		n := c.wanted()
		if o := &conn.output; n > 0 && o.unsent >= busyOutput {
			if o.stalled == nil {
				o.stalled = map[*consumer]struct{}{}
			}
			n, o.stalled[c] = 0, struct{}{}
		}
		conn.mu.Unlock()
		if n > 0 {
			return n
		}
		select {
		case <-c.woken:
		case <-c.running.Done():
			return 0
		}
	}
}

// run delivers messages until the consumer is stopped. It outlasts the failovers of its queue.
//
// A fetch reserves no credit, or a consumer of an empty queue would keep the channel's prefetch from
// the others. So a fetch may bring too much, and the rest goes back.
func (c *consumer) run() {
	defer close(c.ended)
	defer c.receiver.leave()
	needed := 0
	for n := c.awaitDemand(); n > 0; n = c.awaitDemand() {
		if needed == 0 {
			needed = c.fetch(n, fetchWait)
		} else {
			needed = c.fetchAgain(n, needed)
		}
	}
}

// fetch fetches and delivers up to n messages. If the consumer must pause, it returns the bytes of
// output that the next attempt needs, and otherwise 0.
func (c *consumer) fetch(n int, wait time.Duration) (needed int) {
	conn, name := c.channel.conn, c.entry.Queue
	messages, err := c.receiver.receive(c.running, conn, name, n, wait)
	if err != nil {
		if c.running.Err() == nil && !queue.Temporary(err) && !isNotFound(err) {
			conn.mu.Lock()
			c.channel.failLater(queueError(name, err), consumeID)
			conn.mu.Unlock()
		}
		timers.Sleep(c.running, fetchPause)
		return 0
	}
	rest, starved := c.deliver(messages)
	if starved && len(rest) > 0 {
		needed = len(rest[0].Value) + 1
	}
	clear(messages[:len(messages)-len(rest)])
	c.receiver.returnUnseen(conn, rest)
	return needed
}

// fetchAgain is fetch after memory was short. The consumers of a connection try one at a time, or all
// of them would fetch their large messages for the room of one.
func (c *consumer) fetchAgain(n, needed int) int {
	conn := c.channel.conn
	timers.Sleep(c.running, fetchPause)
	select {
	case conn.refetching <- struct{}{}:
		defer func() { <-conn.refetching }()
	case <-c.running.Done():
		return 0
	}
	for ; c.running.Err() == nil; timers.Sleep(c.running, roomPause) {
		conn.mu.Lock()
		room := conn.hasOutputRoom(needed)
		conn.mu.Unlock()
		if room {
			return c.fetch(n, 0)
		}
		conn.server.evictStalled()
	}
	return 0
}

// deliver sends as many messages as the client takes. starved says that memory is short.
func (c *consumer) deliver(messages []queue.Message) (rest []queue.Message, starved bool) {
	ch, conn := c.channel, c.channel.conn
	image := conn.server.Machine.Image()
	if c.version != image.Version {
		c.version, c.lingers = image.Version, mayLinger(conn.server.Resolver, image, c.entry.Queue.Topic())
	}
	topology := image.Routing
	quorum := topology.Queue(c.entry.Queue.Topic()).Quorum()
	if !topology.Has(&c.entry) { // they may be of a new queue with this name
		return messages, true
	}
	conn.mu.Lock()
	defer conn.mu.Unlock()
	n := min(len(messages), c.wanted())
	if conn.take(n*unackedBytes) != nil {
		return messages, true
	}
	for i := range messages[:n] {
		m := &messages[i]
		if !conn.hasOutputRoom(len(m.Value)) {
			conn.free((n - i) * unackedBytes)
			return messages[i:], true
		}
		content := contentOf(m, c.entry.Queue, quorum)
		conn.sendContent(ch.number, &amqp.BasicDeliver{
			Consumer: c.tag, Tag: ch.track(m, c, c.noAck), Redelivered: m.Deliveries > 1,
			Exchange: content.Exchange, Key: content.Key,
		}, &content)
	}
	return messages[n:], false
}
