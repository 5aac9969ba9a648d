package amqpserver

import (
	"errors"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/amqp"
	"balsa/internal/rules/queueing"
	"balsa/internal/rules/routing"
	"balsa/internal/timers"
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

// fullDiskPause is the pause between two attempts to write to a full disk.
const fullDiskPause = 250 * time.Millisecond

// store sends a batch to its queue.
func (s *Server) store(key outboxKey, batch []outgoing) {
	for size := s.portion(key.topic, batch); len(batch) > 0; {
		n := min(size, len(batch))
		if waiting := s.tryStore(key, batch[:n]); len(waiting) > 0 {
			s.storeBlocked(key, append(waiting, batch[n:]...))
			return
		}
		batch = batch[n:]
	}
}

// maxPortions bounds the requests for one batch, so that a very short queue cannot slow its publishers
// down to one message for each commit.
const maxPortions = 128

// portion returns how many messages of a batch are sent at once. A burst would overflow a short queue
// although its consumers are ready. So they get time to fetch after each third of its length.
func (s *Server) portion(topic string, batch []outgoing) int {
	image, n := s.Machine.Image(), len(batch)
	t := image.TopicsByName[topic]
	if t == nil || n == 1 || !image.Routing.InUse(topic) {
		return n
	}
	if most, err := strconv.Atoi(t.Configs[queueing.ConfigMaxMessages]); err == nil {
		n = min(n, most/3)
	}
	if most, err := strconv.Atoi(t.Configs[queueing.ConfigMaxBytes]); err == nil {
		n = min(n, most/3/max(len(batch[0].Body), 1))
	}
	return max(n, 1+len(batch)/maxPortions)
}

// storeBlocked keeps messages while a disk is full, and blocks their connections meanwhile.
func (s *Server) storeBlocked(key outboxKey, batch []outgoing) {
	s.counts.fullDisks.Add(1)
	defer s.counts.fullDisks.Add(-1)
	blocked := map[*conn]bool{}
	for len(batch) > 0 {
		batch = append(batch, s.outboxes.drain(key)...)
		for _, o := range batch {
			if c := o.channel.conn; !blocked[c] {
				blocked[c] = true
				c.block(1)
			}
		}
		timers.Sleep(s.life, fullDiskPause)
		batch = s.tryStore(key, batch)
	}
	for c := range blocked {
		c.block(-1)
	}
}

// tryStore sends a batch once, and returns the messages that wait for disk space.
func (s *Server) tryStore(key outboxKey, batch []outgoing) (waiting []outgoing) {
	records := make([]*kgo.Record, len(batch))
	for i, o := range batch {
		records[i] = o.record
	}
	results := key.client.Routed.Send(s.life, key.topic, records...)
	for i := 0; i < len(batch); {
		ch, freed := batch[i].channel, 0
		ch.conn.mu.Lock()
		for ; i < len(batch) && batch[i].channel == ch; i++ {
			if err := results[i].Err; errors.Is(err, kerr.KafkaStorageError) && ch.conn.alive.Err() == nil {
				waiting = append(waiting, batch[i])
			} else {
				batch[i].finish(err)
				freed += batch[i].bytes
			}
		}
		ch.flushConfirms()
		ch.conn.endSending(freed)
		ch.conn.mu.Unlock()
	}
	return waiting
}

// finish handles the answer of the queue. The caller holds conn.mu.
func (o outgoing) finish(err error) {
	defer o.answered()
	ch := o.channel
	switch {
	case err == nil:
		o.routed = true
	case isNotFound(err): // the queue was deleted meanwhile
	case queueing.IsFull(err):
		o.refused = true
	default:
		o.refused = true
		reason := queueError(routing.Name{VHost: ch.conn.vhost, Name: o.queue}, err)
		ch.server.notice("cannot store a message of an AMQP client", "peer", ch.conn.address(), "reason", reason)
		// One queue that refuses for good must not close the channels that feed other queues too.
		if temporary := queue.Temporary(err); temporary && o.sequence == 0 || !temporary && len(o.route.Queues) == 1 {
			ch.failLater(reason, publishID)
		}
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
}
