package amqp

import (
	"maps"
	"slices"
	"time"

	"balsa/protocol/amqp"
	"balsa/protocol/rules/routing"
	"balsa/raft"
	"balsa/server/metadata"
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
	left      func() []string           // see Server.takeLeft
	alive     func(raft.NodeID) bool
	ended     func(map[routing.Process]bool) map[routing.Process]bool // see push.Service.Ended
	hasLeader func(raft.GroupID) bool

	leaderless stopwatch[metadata.TopicID]
	lists      sweepLists
	again      []string // the topics of the last sweep's removals, which may have failed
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
	removals := w.due(image, controls)
	for _, q := range w.stranded(time.Now()) {
		if c := s.connOf(q.Exclusive); c != nil {
			c.fail(amqp.Errorf(amqp.ConnectionForced, "the only replica of %s is unavailable", q.Name.AsQueue()), 0)
		}
	}
	s.cleanUp(removals)
}

// takeLeft returns the topics whose consumers on this node have ended since the last call.
func (s *Server) takeLeft() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	topics := slices.Collect(maps.Keys(s.left))
	clear(s.left)
	return topics
}

// stranded returns this node's exclusive queues whose only replica has not led for strandedAfter, as after
// a disk error. Their clients get a new queue when they reconnect. Call due first.
func (w *sweeper) stranded(now time.Time) (queues []*routing.Queue) {
	w.leaderless.beginSweep()
	for topic, q := range w.lists.exclusive {
		id := w.lists.of.Topic(topic).ID // a declaration comes and goes with its topic
		if !w.hasLeader(raft.GroupID{Topic: id}) && w.leaderless.elapsed(id, now) >= strandedAfter {
			queues = append(queues, q)
		}
	}
	return queues
}

// due returns the operations of one sweep. controls says whether this node is the controller.
func (w *sweeper) due(image *metadata.Image, controls bool) (ops []routing.Operation) {
	suspects := slices.Concat(w.lists.follow(image, w.own), w.left(), w.again)
	for topic, q := range w.lists.exclusive {
		if !w.holds(q.Exclusive) {
			suspects = append(suspects, topic)
		}
	}
	watched := map[routing.Process]bool{}
	for p := range w.lists.queues {
		if controls && p != w.own {
			watched[p] = true
		}
	}
	ended := w.ended(watched)
	for p, gone := range ended {
		if gone {
			suspects = slices.AppendSeq(suspects, maps.Keys(w.lists.queues[p]))
		}
	}
	slices.Sort(suspects)
	w.again = nil
	for _, topic := range slices.Compact(suspects) {
		for _, e := range heldOn(image.Routing, topic) {
			if h := e.holder; ended[h.Process] || h.Process == w.own && !w.holds(h) {
				ops, w.again = append(ops, e.removal), append(w.again, topic)
			}
		}
	}
	return ops
}
