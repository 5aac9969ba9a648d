package amqpserver

import "balsa/internal/rules/routing"

// sweepLists has the entries that a sweep looks at. They are collected once for each topology, so an
// ordinary queue costs an idle node nothing.
type sweepLists struct {
	of        routing.Topology
	temporary []*routing.Queue // exclusive
	consumers []*routing.Consumer
	processes map[routing.Process]bool // that have one of them
}

func (l *sweepLists) in(t routing.Topology) *sweepLists {
	if l.of == t {
		return l
	}
	*l = sweepLists{of: t, processes: map[routing.Process]bool{}}
	for q := range t.Queues() {
		if q.IsExclusive() {
			l.temporary, l.processes[q.Exclusive.Process] = append(l.temporary, q), true
		}
	}
	for c := range t.Consumers() {
		l.consumers, l.processes[c.ID.Process] = append(l.consumers, c), true
	}
	return l
}
