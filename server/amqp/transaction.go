package amqp

import (
	"slices"

	"balsa/protocol/amqp"
)

// transaction has the publishes and acknowledgements that wait for tx.commit. As in RabbitMQ, a
// commit that fails may have taken effect in part.
type transaction struct {
	publishes  []*publishing
	acks       []settlement
	acksBefore []int // for each publish, the number of acks before it
	bytes      int   // reserved for the publishes
}

var errNoTransaction = failed("channel is not transactional")

func (ch *channel) selectTransactions() *amqp.Error {
	ch.conn.mu.Lock()
	defer ch.conn.mu.Unlock()
	if ch.confirms.selected {
		return failed("cannot switch from confirm to tx mode")
	}
	if ch.tx == nil {
		ch.awaitPublishes()
		ch.tx, ch.confirms.refusals = new(transaction), 0
	}
	return nil
}

func (ch *channel) deferPublish(p *publishing) {
	const nameBytes = 16
	ch.conn.mu.Lock()
	defer ch.conn.mu.Unlock()
	bytes := p.bytes + nameBytes*cap(p.route.Queues)
	ch.conn.countReserved(bytes)
	ch.tx.publishes, ch.tx.bytes = append(ch.tx.publishes, p), ch.tx.bytes+bytes
	ch.tx.acksBefore = append(ch.tx.acksBefore, len(ch.tx.acks))
}

// commit stores the publishes before the acknowledgements. So a failure in between repeats a
// message, and loses none. But see settleBefore.
func (ch *channel) commit() *amqp.Error {
	if ch.tx == nil {
		return errNoTransaction
	}
	defer ch.endTransaction()
	for i, p := range ch.tx.publishes {
		if ch.server.Owners != nil { // the rights may have changed
			if err := ch.server.route(&ch.conn.session, p); err != nil {
				return err
			}
		}
		ch.settleBefore(p, ch.tx.acksBefore[i])
		ch.forward(p)
	}
	ch.conn.mu.Lock()
	ch.awaitPublishes()
	refused := ch.confirms.refusals > 0
	if !refused {
		ch.finish(slices.DeleteFunc(slices.Clone(ch.tx.acks), func(s settlement) bool { return s.done }))
	}
	ch.conn.mu.Unlock()
	if refused {
		return failed("partial tx completion")
	}
	ch.awaitSettlements(ch.server.life)
	return nil
}

// settleBefore sends those of the transaction's first n acknowledgements that free an id in a queue of a publish.
// That queue would otherwise drop the successor of a job as its duplicate.
func (ch *channel) settleBefore(p *publishing, n int) {
	if n == 0 {
		return
	}
	image := ch.server.Machine.Image()
	for _, queue := range p.route.Queues {
		t := image.Topic(ch.conn.resolve(queue).Topic())
		if t == nil || !isUnique(t) {
			continue
		}
		ch.conn.mu.Lock()
		ch.finish(slices.DeleteFunc(slices.Clone(ch.tx.acks[:n]), func(s settlement) bool {
			return s.done || s.isStreamed() || s.from.Topic.ID != t.ID
		}))
		ch.conn.mu.Unlock()
	}
}

func (ch *channel) rollBack() *amqp.Error {
	if ch.tx == nil {
		return errNoTransaction
	}
	ch.endTransaction()
	return nil
}

// endTransaction forgets the open transaction, if there is one.
func (ch *channel) endTransaction() {
	if ch.tx == nil {
		return
	}
	ch.conn.mu.Lock()
	defer ch.conn.mu.Unlock()
	for _, ack := range ch.tx.acks {
		ack.inTransaction = false
	}
	ch.conn.countReserved(-ch.tx.bytes)
	*ch.tx = transaction{}
}
