package amqp

import (
	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/protocol/amqp"
	"balsa/protocol/queue"
	"balsa/protocol/rules/routing"
	"balsa/server/queue/push"
)

// contentOf returns a message as its consumer gets it.
func contentOf(m *push.Message, from routing.Name, quorum bool) routing.Message {
	content := routing.MessageOf(m.Record, from.Name)
	if p := &content.Properties; quorum && m.Lock.DeliveryCount > 1 {
		p.SetHeaders(p.Headers().With("x-delivery-count", int64(m.Lock.DeliveryCount-1)))
	}
	fitHeaders(&content.Properties, m.Record)
	return content
}

// fitHeaders makes the properties of a record fit into a frame.
func fitHeaders(p *amqp.Properties, of *kgo.Record) {
	size := 0
	for _, h := range of.Headers {
		size += fieldOverhead + len(h.Key) + len(h.Value)
	}
	if size > maxFrame/2 && len(p.Encode()) > maxFrame {
		p.SetHeaders(fitting(p.Headers()))
	}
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

// track gives a message its delivery tag, and holds it until it is acknowledged. The caller holds conn.mu,
// and has taken unackedBytes.
func (ch *channel) track(d *delivery, noAck bool) (tag uint64) {
	ch.server.counts.delivered.Add(1)
	if d.tag = ch.unacked.nextTag(); noAck {
		if !d.reader.gathersAcks(d.from) || !d.from.AcceptLater(d) {
			ch.startSettlements(settlement{d, queue.Accept})
		}
		return d.tag
	}
	if o := &ch.conn.output; o.delivered.IsZero() && d.from != nil {
		o.delivered = d.sent
	}
	if d.consumer != nil {
		d.consumer.credit.used++
		ch.shared.used++
	}
	ch.unacked.add(d)
	ch.watchAck(d, d.reader.currentRules().timeout)
	return d.tag
}
