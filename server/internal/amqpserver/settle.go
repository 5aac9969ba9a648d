package amqpserver

import (
	"context"
	"encoding/binary"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"balsa/internal/amqp"
	"balsa/protocol/queue"
)

// A channel holds its messages by short locks, which it renews. So the messages of a dead node
// come back after lockTime, and a lock survives about ten seconds without a leader.
const (
	lockTime      = 15 * time.Second
	renewAfter    = 3 * time.Second
	renewInterval = renewAfter / 2
)

// settlement is an acknowledgement or a renewal on its way to the queue.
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
		ch.server.traffic.countAck(&s.receipt, s.kind)
		if ch.unacked.remove(s.delivery); s.kind != queue.Release {
			s.consumer.refund()
		}
	}
	ch.queueSettlements(all...)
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

// keepLocks makes sure that the locks of the unacknowledged messages are renewed. The caller holds
// conn.mu.
func (ch *channel) keepLocks() {
	if ch.renewal == nil && ch.unacked.count > 0 {
		ch.renewal = time.AfterFunc(renewInterval, ch.renewLocks)
	}
}

func (ch *channel) renewLocks() {
	c, due := ch.conn, time.Now().Add(lockTime-renewAfter)
	var renewals []settlement
	c.mu.Lock()
	for _, d := range ch.unacked.list {
		if !d.done && !d.lockedUntil.IsZero() && d.lockedUntil.Before(due) {
			renewals = append(renewals, settlement{d, queue.Renew})
		}
	}
	ch.server.settlements.add(ch, renewals...)
	c.mu.Unlock()
	ch.awaitSettlements(ch.server.life)
	c.mu.Lock()
	defer c.mu.Unlock()
	ch.renewal = nil
	ch.keepLocks()
}

// settleRequest has the settlements that share a request.
type settleRequest struct {
	deliveries []*delivery
	deadline   time.Time // the first end of a lock
}

// settle sends a batch of the channel's settlements to their queues.
func (ch *channel) settle(batch []settlement) {
	type key struct {
		member string
		kind   queue.Kind
	}
	requests, ended := map[key]*settleRequest{}, 0
	ch.conn.mu.Lock()
	for _, s := range batch {
		if s.kind != queue.Renew {
			ended++
		} else if s.done {
			continue
		}
		r := requests[key{s.receipt.Member, s.kind}]
		if r == nil {
			r = &settleRequest{deadline: time.Now().Add(lockTime)}
			requests[key{s.receipt.Member, s.kind}] = r
		}
		r.deliveries = append(r.deliveries, s.delivery)
		if !s.lockedUntil.IsZero() && s.lockedUntil.Before(r.deadline) {
			r.deadline = s.lockedUntil
		}
	}
	ch.conn.mu.Unlock()
	var sending sync.WaitGroup
	for k, r := range requests {
		sending.Go(func() { ch.sendSettlements(k.kind, r) })
	}
	sending.Wait()
	ch.conn.free(ended * unackedBytes)
}

func (ch *channel) sendSettlements(kind queue.Kind, r *settleRequest) {
	ctx, cancel := context.WithDeadline(ch.server.life, r.deadline)
	defer cancel()
	receipts := make([]queue.Receipt, len(r.deliveries))
	for i, d := range r.deliveries {
		receipts[i] = d.receipt
	}
	var lock time.Duration
	if kind == queue.Renew {
		lock = lockTime
	}
	until := time.Now().Add(lock)
	errs := ch.conn.client.Queues.Settle(ctx, kind, lock, receipts...)
	if kind == queue.Accept {
		ch.server.counts.acknowledged.Add(int64(len(receipts) - len(errs)))
	}
	harmless := ch.harmlessRefusals(ctx, kind, receipts, errs)
	ch.conn.mu.Lock()
	defer ch.conn.mu.Unlock()
	for _, d := range r.deliveries {
		if d.lockedUntil = until; errs[d.receipt] != nil {
			d.lockedUntil = time.Time{}
			if !harmless[d.receipt] {
				ch.settleFailed(d.receipt, errs[d.receipt])
			}
		}
		if kind == queue.Release {
			d.consumer.refund()
		}
	}
}

// harmlessRefusals returns the refused receipts that the client need not hear of. ErrNotHeld may mean
// a lost lock, but also a purged message or a repeated request, so it asks which messages are done.
func (ch *channel) harmlessRefusals(
	ctx context.Context, kind queue.Kind, receipts []queue.Receipt, errs map[queue.Receipt]error,
) map[queue.Receipt]bool {
	if len(errs) == 0 || kind == queue.Accept { // a queue accepts purged and repeated ones
		return nil
	}
	inspectors := map[[2]string]*queue.Inspector{} // by topic and group
	isDone := func(r queue.Receipt) bool {
		key := [2]string{r.Topic, r.Group}
		if inspectors[key] == nil {
			in, err := ch.conn.client.Queues.Inspect(ctx, r.Topic, queue.Search{Group: r.Group})
			if err != nil {
				return false
			}
			inspectors[key] = in
		}
		_, open, err := inspectors[key].Match(ctx, &kgo.Record{Partition: r.Partition, Offset: r.Offset})
		return err == nil && !open
	}
	harmless := map[queue.Receipt]bool{}
	for _, r := range receipts {
		harmless[r] = errors.Is(errs[r], queue.ErrNotHeld) && (kind == queue.Release || isDone(r))
	}
	return harmless
}

// settleFailed closes the connection because a message may be delivered again, unless its queue was
// deleted. AMQP has no other way to tell a client that. The caller holds conn.mu.
func (ch *channel) settleFailed(r queue.Receipt, err error) {
	if t := ch.server.Machine.Image().TopicsByName[r.Topic]; t != nil && binary.BigEndian.Uint32(t.ID[:]) == r.TopicID {
		ch.conn.failLocked(amqp.Errorf(amqp.ConnectionForced,
			"unacknowledged messages of queue %s will be delivered again: %v", t.Name, err), 0)
	}
}
