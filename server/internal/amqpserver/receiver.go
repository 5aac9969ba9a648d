package amqpserver

import (
	"context"
	"errors"
	"strings"
	"time"

	"balsa/internal/amqp"
	"balsa/internal/rules/routing"
	"balsa/protocol/queue"
	"balsa/server/cluster"
)

// fetchBytes bounds one fetch, unless a single batch is larger.
const fetchBytes = 1 << 20

// receiver is the member of a queue's share group that fetches for a consumer or for basic.get. It
// is not safe for concurrent use.
type receiver struct {
	member     *queue.Member // nil: it has not joined
	topic      cluster.TopicID
	subscribes bool // the queue has subscriptions
}

// receive returns up to limit messages, and waits for the first one.
func (r *receiver) receive(
	ctx context.Context, c *conn, name routing.Name, limit int, wait time.Duration,
) (_ []queue.Message, err error) {
	image, topic := c.server.Machine.Image(), name.Topic()
	t, subscribes := image.TopicsByName[topic], hasFilters(image, topic)
	if t == nil {
		return nil, &queue.NotFoundError{Queue: topic}
	}
	if r.member == nil || r.topic != t.ID || r.subscribes != subscribes {
		r.leave()
		r.topic, r.subscribes = t.ID, subscribes
		r.member, err = c.client.Queues.Join(ctx, queue.MemberConfig{
			Queue: topic, Lock: lockTime, Subscriptions: subscribes, MaxBytes: fetchBytes, Replaceable: true,
		})
		if err != nil {
			return nil, err
		}
	}
	messages, err := r.member.Receive(ctx, limit, wait)
	if err != nil {
		r.leave()
	}
	return messages, err
}

func hasFilters(image *cluster.Image, group string) bool {
	for name := range image.GroupConfigs[group] {
		if strings.HasPrefix(name, cluster.ShareFilterPrefix) {
			return true
		}
	}
	return false
}

// leave ends the member. Its messages stay locked.
func (r *receiver) leave() {
	if r.member != nil {
		r.member.Leave()
		r.member = nil
	}
}

// returnUnseen puts messages back that the client did not get. If that fails, their locks end.
func (r *receiver) returnUnseen(c *conn, messages []queue.Message) {
	if len(messages) == 0 {
		return
	}
	receipts := make([]queue.Receipt, len(messages))
	for i, m := range messages {
		receipts[i] = m.Receipt
	}
	clear(messages) // no limit counts their memory
	ctx, cancel := context.WithTimeout(c.server.life, renewAfter)
	defer cancel()
	if len(c.client.Queues.Settle(ctx, queue.Return, 0, receipts...)) > 0 {
		r.leave() // a late Return must not hit the member's next delivery
	}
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

// contentOf returns a message as its consumer gets it.
func contentOf(m *queue.Message, from routing.Name, quorum bool) routing.Message {
	content := routing.MessageOf(m.Record, from.Name)
	if p := &content.Properties; quorum && m.Deliveries > 1 {
		p.SetHeaders(p.Headers().With("x-delivery-count", int64(m.Deliveries-1)))
	}
	size := 0
	for _, h := range m.Headers {
		size += fieldOverhead + len(h.Key) + len(h.Value)
	}
	if size > maxFrame/2 && len(content.Properties.Encode()) > maxFrame {
		content.Properties.SetHeaders(fitting(content.Properties.Headers()))
	}
	return content
}

// fieldOverhead is the size of a string field without its name and value.
const fieldOverhead = 6

// fitting leaves out the headers that no frame has room for, and counts them in another header. Clients
// would close the connection at each delivery of such a message.
func fitting(headers amqp.Table) (kept amqp.Table) {
	room := maxFrame - amqp.MinFrameSize // the rest is for the other properties
	for _, f := range headers {
		if size := len(amqp.Table{f}.Encode()); size <= room {
			kept, room = append(kept, f), room-size
		}
	}
	return kept.With("balsa.dropped.headers", int64(len(headers)-len(kept)))
}

// track gives a message its delivery tag, and holds it until it is acknowledged. by is nil for
// basic.get. The caller holds conn.mu, and has taken unackedBytes.
func (ch *channel) track(m *queue.Message, by *consumer, noAck bool) (tag uint64) {
	ch.server.counts.delivered.Add(1)
	ch.server.traffic.countDelivery(m, by != nil, noAck)
	d := &delivery{tag: ch.unacked.nextTag(), receipt: m.Receipt, lockedUntil: m.LockedUntil}
	if d.lingers = by != nil && by.lingers; noAck {
		ch.queueSettlements(settlement{d, queue.Accept})
		return d.tag
	}
	if d.consumer = by; by != nil {
		by.credit.used++
		ch.shared.used++
	}
	ch.unacked.add(d)
	ch.keepLocks()
	return d.tag
}
