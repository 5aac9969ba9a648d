package amqp

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/timers"
	"balsa/protocol/amqp"
)

// fullDiskPause is the pause between two attempts to write to a full disk.
const fullDiskPause = 250 * time.Millisecond

// awaitDisk blocks all connections with messages in the outbox, and pauses. It returns false if no
// connection waits for the present request any more.
func (b *storing) awaitDisk() bool {
	if b.blocked == nil {
		b.blocked = map[*conn]bool{}
		b.server.counts.fullDisks.Add(1)
	}
	b.later = append(b.later, b.server.outboxes.drain(b.key)...)
	b.blockPublishers(b.sent)
	b.blockPublishers(b.later)
	b.later = slices.DeleteFunc(b.later, func(o outgoing) bool { return !o.waits() })
	return slices.ContainsFunc(b.sent, outgoing.waits) && timers.Sleep(b.server.life, fullDiskPause)
}

// blockPublishers blocks the connections of some messages. It gives up the messages of closed
// connections, which could not end otherwise.
func (b *storing) blockPublishers(messages []outgoing) {
	for i, o := range messages {
		if !o.waits() {
			continue
		}
		if c := o.channel.conn; c.alive.Err() != nil {
			c.mu.Lock()
			o.finish(kerr.KafkaStorageError)
			o.channel.flushConfirms()
			c.endSending(o.bytes)
			c.mu.Unlock()
			messages[i] = outgoing{}
			delete(b.blocked, c)
		} else if !b.blocked[c] {
			b.blocked[c] = true
			c.block(1)
		}
	}
}

func (b *storing) unblock() {
	for c := range b.blocked {
		c.block(-1)
	}
	if b.blocked != nil {
		b.server.counts.fullDisks.Add(-1)
	}
}

// block changes the number of outboxes in which the connection waits for disk space.
func (c *conn) block(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch c.blockedBy += n; {
	case !c.wantsBlocked:
	case c.blockedBy == n:
		c.send(0, &amqp.ConnectionBlocked{Reason: "low on disk"})
	case c.blockedBy == 0:
		c.send(0, &amqp.ConnectionUnblocked{})
	}
	for _, ch := range c.channels {
		ch.resumeSettlements()
	}
}
