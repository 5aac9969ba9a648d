package amqp

import (
	"context"
	"slices"

	"balsa/protocol/queue"
	"balsa/server/metadata"
	"balsa/server/queue/push"
)

// A channel's settlements and publishes take effect in their order, although they travel apart:
//
//   - A publish waits until the leaders have applied the earlier settlements. It waits for the commit of those
//     of its own queue, because a new leader would not know them otherwise. If that queue is unique, those of
//     the connection's other channels count too, because many programs publish on a channel of their own.
//     Exclusive queues are an exception, see commitSettlements.
//   - A settlement waits until the earlier publishes have their answers. It does not wait for a full disk,
//     which it may be about to free.
//
// A client that alternates between both would then get one message through for each commit. So a publish
// never waits for a settlement that itself waits for a publish. If that settlement is for the publish's queue,
// it leaves at once. Otherwise the publish passes it.
//
// The callers of the functions in this file hold conn.mu, unless their comment says otherwise.

// order has the settlements and publishes of a channel that wait for each other.
type order struct {
	steps []step
	// sessions has those with acknowledgements that are not committed, or with settlements that wait.
	sessions map[*push.Session][]waitingSettlement
	waiting  int // settlements in sessions
}

// step is a settlement that has left, or a function that waits for the steps before it, such as a publish.
type step struct {
	settled *delivery
	run     func()
}

type waitingSettlement struct {
	settlement
	after uint64 // the number of the last publish before it
}

// settleInOrder sends settlements after the channel's earlier publishes.
func (ch *channel) settleInOrder(all []settlement) {
	if ch.confirms.open.Len() == 0 || ch.conn.blockedBy > 0 {
		ch.startSettlements(all...)
		return
	}
	for _, s := range all {
		ch.order.note(s.from, append(ch.order.sessions[s.from], waitingSettlement{s, ch.confirms.published}))
	}
	ch.order.waiting += len(all)
}

func (o *order) note(from *push.Session, waiting []waitingSettlement) {
	switch {
	case len(waiting) > 0:
	case from.Accepting():
		waiting = nil
	default:
		delete(o.sessions, from)
		return
	}
	if o.sessions == nil {
		o.sessions = map[*push.Session][]waitingSettlement{}
	}
	o.sessions[from] = waiting
}

// resumeSettlements sends the settlements that need not wait any more.
func (ch *channel) resumeSettlements() {
	if ch.order.waiting == 0 {
		return
	}
	answered := ch.confirms.published
	if oldest := ch.confirms.open.Front(); oldest != nil && ch.conn.blockedBy == 0 {
		answered = oldest.Value.(*publishing).number - 1
	}
	for from := range ch.order.sessions {
		ch.resume(from, answered)
	}
}

// resume sends those settlements of a session that wait only for the publishes up to a number.
func (ch *channel) resume(from *push.Session, upTo uint64) {
	var due []settlement
	waiting := ch.order.sessions[from]
	for ; len(waiting) > 0 && waiting[0].after <= upTo; waiting = waiting[1:] {
		due = append(due, waiting[0].settlement)
	}
	if len(due) == 0 {
		return
	}
	ch.order.note(from, waiting)
	ch.startSettlements(due...)
	if ch.order.waiting -= len(due); ch.order.waiting == 0 {
		ch.conn.progress.Broadcast()
	}
}

// startSettlements sends settlements now. An acknowledgement goes with its session's credit if it can.
func (ch *channel) startSettlements(all ...settlement) {
	var others []settlement
	for _, s := range all {
		if s.kind != queue.Accept || !s.from.Accept(s.delivery, ch.confirms.published > 0) {
			others = append(others, s)
			continue
		}
		ch.order.steps = append(ch.order.steps, step{settled: s.delivery})
		if _, known := ch.order.sessions[s.from]; !known {
			ch.order.note(s.from, nil)
		}
	}
	ch.request(others)
}

// request sends settlements as ShareAcknowledge requests. They count as applied when they are committed.
func (ch *channel) request(all []settlement) {
	for _, s := range all {
		s.applied, ch.order.steps = false, append(ch.order.steps, step{settled: s.delivery})
	}
	ch.server.settlements.add(ch, all...)
}

// Acknowledged implements push.Consumer.
func (r *reader) Acknowledged(from *push.Session, acks []push.Ack, stage push.Stage) {
	ch := r.channel
	switch stage {
	case push.Applied:
		for _, a := range acks {
			a.(*delivery).applied = true
		}
		ch.advance()
		return
	case push.Committed:
		ch.server.counts.acknowledged.Add(int64(len(acks)))
		ch.conn.free(len(acks) * unackedBytes)
	case push.Recalled:
		all := make([]settlement, len(acks))
		for i, a := range acks {
			all[i] = settlement{a.(*delivery), queue.Accept}
		}
		ch.request(all)
	}
	ch.order.note(from, ch.order.sessions[from])
}

// publishInOrder calls publish after the channel's earlier settlements. to is nil for a direct reply.
func (ch *channel) publishInOrder(to *metadata.Topic, publish func()) {
	if to != nil {
		ch.commitSettlements(to)
	}
	if to != nil && isUnique(to) {
		for _, other := range ch.conn.channels {
			if other != ch {
				ch.awaitChannel(other, to)
			}
		}
	}
	if len(ch.order.steps) == 0 {
		publish()
	} else {
		ch.order.steps = append(ch.order.steps, step{run: publish})
	}
}

// isUnique says whether a queue drops a message while an earlier one with its id is not done.
func isUnique(t *metadata.Topic) bool { return t.Configs[queue.ConfigUntil] == "done" }

// commitSettlements sends the settlements of a queue now, as steps that last until their commit. An
// exclusive queue need only apply them, unless it is unique: its messages end with its node, and a publish does
// not depend on them.
func (ch *channel) commitSettlements(of *metadata.Topic) {
	_, exclusive := ch.conn.exclusive[of.Name]
	if exclusive = exclusive && !isUnique(of); exclusive && ch.order.waiting == 0 {
		return
	}
	for from := range ch.order.sessions {
		if from.Topic.ID != of.ID {
			continue
		}
		if ch.resume(from, ch.confirms.published); !exclusive {
			from.Recall()
		}
	}
}

// awaitChannel adds a step that lasts until another channel's settlements of a queue are committed.
func (ch *channel) awaitChannel(other *channel, of *metadata.Topic) {
	other.commitSettlements(of)
	pending := slices.ContainsFunc(other.order.steps, func(s step) bool {
		return s.settled != nil && s.settled.from != nil && s.settled.from.Topic.ID == of.ID
	})
	if !pending {
		return
	}
	all := new(delivery) // stands for them
	ch.order.steps = append(ch.order.steps, step{settled: all})
	other.order.steps = append(other.order.steps, step{run: func() {
		all.applied = true
		ch.advance()
	}})
}

// advance runs the steps that need not wait any more. A step may call it again.
func (ch *channel) advance() {
	for o := &ch.order; len(o.steps) > 0; {
		s := o.steps[0]
		if s.settled != nil && !s.settled.applied {
			return
		}
		if o.steps[0], o.steps = (step{}), o.steps[1:]; s.run != nil {
			s.run()
		}
	}
}

// awaitSettlements returns when the queues have answered all settlements so far, or ctx ends. The caller
// does not hold conn.mu.
func (ch *channel) awaitSettlements(ctx context.Context) {
	c := ch.conn
	c.mu.Lock()
	if ch.order.waiting > 0 {
		defer context.AfterFunc(ctx, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.progress.Broadcast()
		})()
	}
	for ch.order.waiting > 0 && ctx.Err() == nil {
		c.progress.Wait()
	}
	for from := range ch.order.sessions {
		from.Recall()
	}
	c.mu.Unlock()
	ch.server.settlements.wait(ctx, ch)
}
