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
const ackLinger = 20 * time.Millisecond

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
	if len(ch.lingering) == 0 && len(all) > 0 {
		time.AfterFunc(ackLinger, ch.endLinger)
	}
	ch.lingering = append(ch.lingering, all...)
}

func (ch *channel) endLinger() {
	ch.conn.mu.Lock()
	defer ch.conn.mu.Unlock()
	ch.server.settlements.add(ch, ch.lingering...)
	ch.lingering = nil
}

// awaitSettlements returns when the queues have answered all settlements so far, or ctx ends.
func (ch *channel) awaitSettlements(ctx context.Context) {
	ch.endLinger()
	ch.server.settlements.wait(ctx, ch)
}
