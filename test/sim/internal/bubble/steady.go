package bubble

import (
	"slices"
	"time"

	"balsa/raft"
	"balsa/server/metadata"
	"balsa/test/internal/history"
	"balsa/test/sim/internal/plan"
)

// leaderNoticed is how long a client may take to find a leader. A member reads the metadata every 5
// s.
const leaderNoticed = 6 * time.Second

// hinders reports whether a step may delay the work of a queue although all its nodes are well.
func hinders(s plan.Step) bool {
	const fewAnswers = 5
	return s.Target == plan.Client || s.Kind == plan.Busy || s.Kind.IsStoreFault() ||
		s.Kind == plan.DropAnswers && s.Value > fewAnswers
}

// steady knows since when nodes are well, and since when each partition of a queue has had the same
// working leader.
type steady struct {
	*World
	ended   map[*harm]int64
	since   map[*harm]time.Duration // may lie ahead
	periods map[raft.GroupID]*period
}

// period is a span in which a leader and a majority of its replicas are well.
type period struct {
	raft.Leadership
	since time.Duration
	event int // its history.Led; -1: the period has ended
}

func newSteady(w *World) *steady {
	return &steady{w, map[*harm]int64{}, map[*harm]time.Duration{}, map[raft.GroupID]*period{}}
}

// aftermath returns how long a node may lag after its fault has ended.
func (s *steady) aftermath() time.Duration {
	switch {
	case s.plan.Has(plan.Silence):
		return silenceNoticed
	case s.hasDiskFaults():
		return plan.LongestBackoff
	}
	return 0
}

func (s *steady) look(image *metadata.Image, now time.Duration) {
	note := func(h *harm) {
		if ended := h.ended.Load(); h.faults.Load() > 0 || ended != s.ended[h] {
			s.ended[h], s.since[h] = ended, now+s.aftermath()
		}
	}
	note(&s.hindrance)
	for _, n := range s.allNodes() {
		if b := n.serving.Load(); b == nil || !b.ready() {
			s.since[&n.harm] = max(s.since[&n.harm], now)
		}
		note(&n.harm)
	}
	for _, w := range s.plan.Work {
		t := image.Topic(w.Topic)
		for number := 0; t != nil && (w.Stays() || w.Has(plan.SlowWorkers)) && number < len(t.Partitions); number++ {
			s.follow(t, int32(number), now)
		}
	}
}

// isWell reports whether a node has been well since before a time.
func (s *steady) isWell(node raft.NodeID, since time.Duration) bool {
	return s.since[&s.node(int32(node)).harm] < since
}

// workingLeader returns the leader of a partition, if it and a majority are well.
func (s *steady) workingLeader(t *metadata.Topic, number int32, now time.Duration) (raft.Leadership, bool) {
	p := t.Partitions[number]
	well := slices.DeleteFunc(slices.Clone(p.Replicas), func(n raft.NodeID) bool { return !s.isWell(n, now) })
	for _, n := range well {
		if l := s.leadership(int32(n), raft.GroupID{Topic: t.ID, Partition: number}); l.Leader == n && l.Ready {
			return l, 2*len(well) > len(p.Replicas) && len(p.Adding)+len(p.Removing) == 0
		}
	}
	return raft.Leadership{}, false
}

// follow extends or ends the period of a partition, or begins one.
func (s *steady) follow(t *metadata.Topic, number int32, now time.Duration) {
	id := raft.GroupID{Topic: t.ID, Partition: number}
	leader, works := s.workingLeader(t, number, now)
	switch last := s.periods[id]; {
	case !works || s.since[&s.hindrance] >= now:
		if last != nil {
			last.event = -1
		}
	case last != nil && last.event >= 0 && last.Leadership == leader:
		s.Env.History.Update(last.event, func(e *history.Event) { e.End = max(e.Begin, now) })
	default:
		begin := now
		if last != nil || len(s.ended) > 0 {
			begin += leaderNoticed
		}
		s.periods[id] = &period{leader, now, s.Env.History.Add(history.Event{
			Op: history.Led, Client: s.node(int32(leader.Leader)).name, Outcome: history.OK, Begin: begin, End: begin,
			Topic: t.Name, Partition: number, Offset: -1,
		})}
	}
}

// hasLed reports whether a partition has had the same working leader since before a time.
func (s *steady) hasLed(id raft.GroupID, since time.Duration) bool {
	t := s.periods[id]
	return t != nil && t.event >= 0 && t.since < since
}
