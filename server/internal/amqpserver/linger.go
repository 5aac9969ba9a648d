package amqpserver

import (
	"context"
	"maps"
	"slices"
	"time"

	"balsa/internal/rules/queueing"
	"balsa/protocol/queue"
	"balsa/server/cluster"
)

// ackLinger is how long acknowledgements gather. basic.ack has no answer, so no client waits for it,
// and a commit for each one would delay the messages that are published meanwhile.
const ackLinger = 100 * time.Millisecond

// finalLinger takes its place for the messages of an exclusive queue that need no acknowledgement. They
// cannot return, because the queue ends with its connection. So a broadcast to many such queues can send
// one request to each for several messages. After maxLingering of them, ackLinger applies.
const (
	finalLinger  = 500 * time.Millisecond
	maxLingering = 10_000
)

// mayLinger says whether no delivery waits for an acknowledgement. A delivery may wait if the
// broker allows few locks, or if the group has further configs, such as an order or limits by key.
func mayLinger(resolver *cluster.Resolver, image *cluster.Image, topic string) bool {
	q := image.Routing.Queue(topic)
	if q == nil {
		return false
	}
	_, declared := q.Configs()
	return maps.Equal(declared, image.GroupConfigs[topic]) &&
		resolver.ShareConfig(image, topic, true).MaxLocks >= queueing.QueueMaxInFlight
}

// queueSettlements starts to send settlements. The caller holds conn.mu.
func (ch *channel) queueSettlements(all ...settlement) {
	if slices.ContainsFunc(all, func(s settlement) bool { return s.kind != queue.Accept || !s.lingers }) {
		ch.server.settlements.add(ch, all...)
		return
	}
	short := len(ch.lingering) >= maxLingering || slices.ContainsFunc(all, func(s settlement) bool { return !s.final })
	switch {
	case len(all) == 0 || ch.lingersShort:
	case short:
		ch.lingersShort = true
		time.AfterFunc(ackLinger, ch.endLinger)
	case len(ch.lingering) == 0:
		time.AfterFunc(finalLinger, ch.endLinger)
	}
	ch.lingering = append(ch.lingering, all...)
}

func (ch *channel) endLinger() {
	ch.conn.mu.Lock()
	defer ch.conn.mu.Unlock()
	ch.server.settlements.add(ch, ch.lingering...)
	ch.lingering, ch.lingersShort = nil, false
}

// awaitSettlements returns when the queues have answered all settlements so far, or ctx ends.
func (ch *channel) awaitSettlements(ctx context.Context) {
	ch.endLinger()
	ch.server.settlements.wait(ctx, ch)
}
