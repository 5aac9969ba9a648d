package amqpserver

import (
	"time"

	"balsa/internal/amqp"
	"balsa/internal/rules/queueing"
	"balsa/internal/rules/routing"
	"balsa/raft"
	"balsa/server/cluster"
	"balsa/server/internal/push"
)

const (
	sweepInterval = 500 * time.Millisecond
	// deadAfter is how long a node must be unreachable before it loses its consumers and exclusive
	// queues.
	deadAfter = 5 * time.Second
	// strandedAfter is how long an exclusive queue may be without a leader.
	strandedAfter = 15 * time.Second
)

// sweeper finds the consumers and temporary queues that must go. Each node looks after its own, whose
// removal may have failed. The controller also looks after those of dead processes.
// A new controller starts all times anew, which removes nothing early.
type sweeper struct {
	own       routing.Process
	holds     func(routing.Holder) bool // says whether a holder of this process exists
	alive     func(raft.NodeID) bool
	refuses   func(raft.NodeID) bool
	hasLeader func(raft.GroupID) bool

	silent     stopwatch[routing.Process]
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
	s.cleanUp(w.due(image, controls, time.Now()))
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

// hasEnded says whether a process has a successor, or its node has left the cluster.
func hasEnded(image *cluster.Image, p routing.Process) bool {
	return image.Brokers[raft.NodeID(p.Node)].Incarnation != p.Incarnation
}

// due returns the operations of one sweep. controls says whether this node is the controller.
func (w *sweeper) due(image *cluster.Image, controls bool, now time.Time) (ops []routing.Operation) {
	w.silent.beginSweep()
	gone := func(h routing.Holder, single bool) bool {
		switch ended := hasEnded(image, h.Process); {
		case h.Process == w.own:
			return !w.holds(h)
		case !controls || !ended && w.alive(raft.NodeID(h.Process.Node)):
			return false
		case single && image.Feature(cluster.FeatureQueue) < queueing.MarksLevel:
			// Release 0.4 has no leases, so its locks must end before the successor begins.
			return w.silent.elapsed(h.Process, now) >= push.PolledLock
		default: // a successor waits for the messages, so a refused connection is proof enough
			refused := single && w.refuses(raft.NodeID(h.Process.Node))
			return w.silent.elapsed(h.Process, now) >= deadAfter || ended || refused
		}
	}
	t := image.Routing
	for _, q := range w.lists.in(t).temporary {
		if q.IsExclusive() && gone(q.Exclusive, false) {
			ops = append(ops, routing.Operation{Verb: routing.Expire, Entry: q})
		}
	}
	for _, c := range w.lists.in(t).consumers {
		if gone(c.id, c.singleActive) {
			ops = append(ops, routing.Operation{Verb: routing.Delete, Entry: c.entry})
		}
	}
	return ops
}
