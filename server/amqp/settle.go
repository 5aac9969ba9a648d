package amqp

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/stack"
	"balsa/protocol/amqp"
	"balsa/protocol/queue"
	"balsa/server/queue/push"
)

// settleTimeout is how long an acknowledgement waits for a leader.
const settleTimeout = 15 * time.Second

// settlement is an acknowledgement on its way to the queue.
type settlement struct {
	*delivery

	kind queue.Kind
}

func refusal(requeue bool) queue.Kind {
	if requeue {
		return queue.Release
	}
	return queue.Reject
}

// acknowledge handles basic.ack, basic.nack and basic.reject.
func (ch *channel) acknowledge(tag uint64, multiple bool, kind queue.Kind) *amqp.Error {
	ch.conn.mu.Lock()
	defer ch.conn.mu.Unlock()
	named, ok := ch.unacked.find(tag, multiple)
	if !ok {
		return failed("unknown delivery tag %d", tag)
	}
	if ch.tx == nil {
		ch.finish(settlementsOf(named, kind))
		return nil
	}
	for _, d := range named {
		d.inTransaction = true
	}
	ch.tx.acks = append(ch.tx.acks, settlementsOf(named, kind)...)
	return nil
}

func settlementsOf(deliveries []*delivery, kind queue.Kind) []settlement {
	all := make([]settlement, len(deliveries))
	for i, d := range deliveries {
		all[i] = settlement{d, kind}
	}
	return all
}

// finish ends deliveries. A requeued message keeps its credit until it is back in the queue, so that
// no later message overtakes it. The caller holds conn.mu.
func (ch *channel) finish(all []settlement) {
	for _, s := range all {
		ch.server.traffic.countAck(s)
		ch.unacked.remove(s.delivery)
	}
	all = ch.finishStreamed(all)
	refund(all, false)
	ch.settleInOrder(all)
}

// refund returns the credit of the requeued deliveries, or else of the others. The caller holds conn.mu.
func refund(all []settlement, requeued bool) {
	n := 0
	for i, s := range all {
		if requeued == (s.kind == queue.Release) {
			n++
		}
		if last := i+1 == len(all) || all[i+1].consumer != s.consumer; last && n > 0 {
			s.consumer.refund(n)
			n = 0
		}
	}
}

func (ch *channel) recover(requeue bool) *amqp.Error {
	if !requeue {
		return amqp.Errorf(amqp.NotImplemented, "requeue=false")
	}
	ch.requeue()
	return nil
}

// requeue requeues all unacknowledged messages.
func (ch *channel) requeue() {
	ch.conn.mu.Lock()
	defer ch.conn.mu.Unlock()
	all, _ := ch.unacked.find(0, true)
	ch.finish(settlementsOf(all, queue.Release))
}

// settle sends a batch of the channel's settlements to their queues.
func (ch *channel) settle(batch []settlement) {
	type key struct {
		from *push.Session
		kind queue.Kind
	}
	requests := map[key][]settlement{}
	for _, s := range batch {
		requests[key{s.from, s.kind}] = append(requests[key{s.from, s.kind}], s)
	}
	var sending sync.WaitGroup
	for _, request := range requests {
		if len(requests) == 1 {
			ch.sendSettlements(request)
		} else {
			sending.Go(func() { ch.sendSettlements(request) })
		}
	}
	sending.Wait()
	ch.conn.free(len(batch) * unackedBytes)
}

// sendSettlements sends settlements of one session and one kind.
func (ch *channel) sendSettlements(all []settlement) {
	stack.Grow()
	ctx, cancel := context.WithTimeout(ch.server.life, settleTimeout)
	defer cancel()
	from, kind := all[0].from, all[0].kind
	receipts := make([]queue.Receipt, len(all))
	for i, s := range all {
		receipts[i] = from.Receipt(s.lock)
	}
	errs := ch.conn.client.Queues.Settle(ctx, kind, 0, receipts...)
	if kind == queue.Accept {
		ch.server.counts.acknowledged.Add(int64(len(receipts) - len(errs)))
	}
	failed := ch.failureOf(ctx, kind, errs)

	ch.conn.mu.Lock()
	defer ch.conn.mu.Unlock()
	for i, s := range all {
		if s.applied = true; len(errs) > 0 && errs[receipts[i]] != nil {
			from.Abandon(s.lock)
		} else {
			from.Settled(s.lock)
		}
	}
	if failed != nil {
		ch.lose(from, failed)
	}
	refund(all, true)
	ch.advance()
}

// failureOf returns an error of some settlements that the client must hear of, or nil. A message that is
// no longer held needs no requeue. It needs no reject either if it is done: it was purged, or the request
// was repeated. A queue accepts such messages without an error.
func (ch *channel) failureOf(ctx context.Context, kind queue.Kind, errs map[queue.Receipt]error) error {
	var inspector *queue.Inspector
	isDone := func(r queue.Receipt) bool {
		var err error
		if inspector == nil {
			if inspector, err = ch.conn.client.Queues.Inspect(ctx, r.Topic, queue.Search{Group: r.Group}); err != nil {
				return false
			}
		}
		_, open, err := inspector.Match(ctx, &kgo.Record{Partition: r.Partition, Offset: r.Offset})
		return err == nil && !open
	}
	for r, err := range errs {
		if !errors.Is(err, queue.ErrNotHeld) || kind == queue.Accept || kind == queue.Reject && !isDone(r) {
			return err
		}
	}
	return nil
}

// lose closes the connection because messages may be delivered again, unless their queue was deleted.
// AMQP has no other way to tell a client that. The caller holds conn.mu.
func (ch *channel) lose(from *push.Session, reason error) {
	if !from.Deleted() {
		ch.conn.failLocked(amqp.Errorf(amqp.ConnectionForced,
			"unacknowledged messages of queue %s will be delivered again: %v", from.Topic.Name, reason), 0)
	}
}
