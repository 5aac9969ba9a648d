package amqp

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/kafkaerr"
	"balsa/protocol/queue"
)

// outboxKey names an outbox: the messages of one caller that wait for one queue. An outbox sends
// one batch at a time, which keeps their order.
type outboxKey struct {
	client *Client
	topic  string
}

// outgoing is the copy of a message for one queue.
type outgoing struct {
	*publishing

	record *kgo.Record
	queue  string
}

// storing is a batch of an outbox on its way to the queue.
type storing struct {
	server *Server
	key    outboxKey
	// sent has the messages of the present request, and later the rest. A message that was given up is
	// the zero value.
	sent, later []outgoing
	blocked     map[*conn]bool // nil: no disk was full
}

// store sends a batch to its queue.
func (s *Server) store(key outboxKey, batch []outgoing) {
	b := storing{server: s, key: key, later: batch}
	defer b.unblock()
	for len(b.later) > 0 { // more arrive while it is blocked
		b.sent, b.later = b.later, nil
		b.send()
	}
}

// send stores b.sent, and answers its publishers.
func (b *storing) send() {
	records := make([]*kgo.Record, len(b.sent))
	for i, o := range b.sent {
		records[i] = o.record
	}
	results := b.key.client.Routed.SendBlocking(b.server.life, b.key.topic, b.awaitDisk, records...)
	for i := 0; i < len(b.sent); {
		if !b.sent[i].waits() {
			i++
			continue
		}
		ch, freed := b.sent[i].channel, 0
		ch.conn.mu.Lock()
		for ; i < len(b.sent) && b.sent[i].waits() && b.sent[i].channel == ch; i++ {
			b.sent[i].finish(results[i].Err)
			freed += b.sent[i].bytes
		}
		ch.flushConfirms()
		ch.conn.endSending(freed)
		ch.conn.mu.Unlock()
	}
}

func (o outgoing) waits() bool { return o.publishing != nil }

// finish handles the answer of the queue. The caller holds conn.mu.
func (o outgoing) finish(err error) {
	defer o.answered()
	ch := o.channel
	switch {
	case err == nil:
		o.routed = true
	case isNotFound(err): // the queue was deleted meanwhile
	case errors.Is(err, kafkaerr.QueueFull):
		o.refused = true
	default:
		o.refused = true
		reason := queueError(ch.conn.resolve(o.queue), err)
		ch.server.notice("cannot store a message of an AMQP client", "peer", ch.conn.address(), "reason", reason)
		// One queue that refuses for good must not close the channels that feed other queues too.
		if temporary := queue.Temporary(err); temporary && o.sequence == 0 || !temporary && len(o.route.Queues) == 1 {
			ch.failLater(reason, publishID)
		}
	}
}
