package amqpserver

import "balsa/internal/rules/routing"

// sweepLists has the entries that a sweep looks at. They are collected once for each topology, so an
// ordinary queue costs an idle node nothing.
type sweepLists struct {
	of        routing.Topology
	temporary []*routing.Queue // exclusive
	consumers []listedConsumer
}

type listedConsumer struct {
	entry        *routing.Consumer
	id           routing.Holder
	singleActive bool // of its queue
}

func (l *sweepLists) in(t routing.Topology) *sweepLists {
	if l.of == t {
		return l
	}
	*l = sweepLists{of: t}
	for q := range t.Queues() {
		if q.IsExclusive() {
			l.temporary = append(l.temporary, q)
		}
	}
	for c := range t.Consumers() {
		l.consumers = append(l.consumers, listedConsumer{c, c.ID, t.Queue(c.Queue.Topic()).SingleActive()})
	}
	return l
}
