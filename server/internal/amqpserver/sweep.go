package amqpserver

import (
	"time"

	"balsa/internal/amqp"
	"balsa/internal/rules/routing"
	"balsa/raft"
	"balsa/server/cluster"
)

const (
	sweepInterval = 500 * time.Millisecond
	// strandedAfter is how long an exclusive queue may be without a leader.
	strandedAfter = 15 * time.Second
)

// sweeper finds the consumers and temporary queues that must go. Each node looks after its own, whose
// removal may have failed. The controller also looks after those of processes whose leases have ended.
type sweeper struct {
	own       routing.Process
	holds     func(routing.Holder) bool // says whether a holder of this process exists
	alive     func(raft.NodeID) bool
	ended     func(map[routing.Process]bool) map[routing.Process]bool // see push.Service.Ended
	hasLeader func(raft.GroupID) bool

	leaderless stopwatch[cluster.TopicID]
	lists      sweepLists
}

// stopwatch measures for how long keys have been named in every sweep.
type stopwatch[K comparable] struct{ before, current map[K]time.Time }

func (w *stopwatch[K]) beginSweep() { w.before, w.current = w.current, map[K]time.Time{} }

func (w *stopwatch[K]) elapsed(key K, now time.Time) time.Duration {
	since, known := w.before[key]
	if !known {
		since = now
	}
	w.current[key] = since
	return now.Sub(since)
}

func (s *Server) sweep(w *sweeper) {
	l, _ := s.Machine.WatchLeadership()
	controls := l.Ready && l.Leader == raft.NodeID(s.Process.Node)
	image := s.Machine.Image()
	for _, q := range w.stranded(image, time.Now()) {
		if c := s.connOf(q.Exclusive); c != nil {
			c.fail(amqp.Errorf(amqp.ConnectionForced, "the only replica of %s is unavailable", q.Name.AsQueue()), 0)
		}
	}
	s.cleanUp(w.due(image, controls))
}

// stranded returns this node's exclusive queues whose only replica has not led for strandedAfter, as after
// a disk error. Their clients get a new queue when they reconnect.
func (w *sweeper) stranded(image *cluster.Image, now time.Time) (queues []*routing.Queue) {
	w.leaderless.beginSweep()
	for _, q := range w.lists.in(image.Routing).temporary {
		if q.Exclusive.Process != w.own {
			continue
		}
		id := image.TopicsByName[q.Name.Topic()].ID // a declaration comes and goes with its topic
		if !w.hasLeader(raft.GroupID{Topic: id}) && w.leaderless.elapsed(id, now) >= strandedAfter {
			queues = append(queues, q)
		}
	}
	return queues
}

// due returns the operations of one sweep. controls says whether this node is the controller.
func (w *sweeper) due(image *cluster.Image, controls bool) (ops []routing.Operation) {
	lists, watched := w.lists.in(image.Routing), map[routing.Process]bool{}
	for p := range lists.processes {
		if controls && p != w.own && !w.mayNotRenew(image, p) {
			watched[p] = true
		}
	}
	ended := w.ended(watched)
	gone := func(h routing.Holder) bool { return ended[h.Process] || h.Process == w.own && !w.holds(h) }
	for _, q := range lists.temporary {
		if gone(q.Exclusive) {
			ops = append(ops, routing.Operation{Verb: routing.Expire, Entry: q})
		}
	}
	for _, c := range lists.consumers {
		if gone(c.ID) {
			ops = append(ops, routing.Operation{Verb: routing.Lose, Entry: c})
		}
	}
	return ops
}
