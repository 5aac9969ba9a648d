package nodes

import (
	"slices"
	"time"

	"balsa/protocol/rules/nodestate"
	"balsa/raft"
)

// Each verdict is a function of the Table and the time. It changes nothing, and waits for nothing.

const (
	// lasting is how long a silence must last before it has consequences. A busy node loses its links for a
	// moment, and an election takes under a second. By then all other nodes have noticed a death, too.
	lasting = 3 * time.Second
	// reportAge is how long a report proves the state of a disk or of a link. While one of them has a
	// fault, reports are exchanged every second or more often.
	reportAge = 4 * time.Second
)

// Is the node alive?

// Hears reports whether a node answers this node's heartbeats, and has not withdrawn. Raft needs that
// link. A node always hears itself.
func (t *Table) Hears(node raft.NodeID) bool { return t.links.Alive(node) }

// Alive reports whether this node hears a node, or has a Route to it. Clients can use such a node.
func (t *Table) Alive(node raft.NodeID) bool {
	if node == t.self {
		return !t.Withdrawn()
	}
	return t.Reaches(node)
}

// Reaches is Alive, except that a node always reaches itself: calls work while its disk is broken.
func (t *Table) Reaches(node raft.NodeID) bool {
	return t.Hears(node) || t.Route(node, time.Now()) != raft.NoNode
}

// Route returns a node that hears a node which this one has not heard for a lasting time, or NoNode. Then
// only one link is broken. Both its ends may go on leading partitions, and clients reach both.
func (t *Table) Route(node raft.NodeID, now time.Time) raft.NodeID {
	via, _ := t.witness(node, now)
	return via
}

// witness returns the Route to a node, and the process that is heard there.
func (t *Table) witness(node raft.NodeID, now time.Time) (via raft.NodeID, process uint64) {
	s, via := t.state.Load(), raft.NoNode
	if s.row(node).unheard < lasting || t.Hears(node) {
		return via, 0
	}
	for other, r := range s.rows {
		i := slices.IndexFunc(r.Hears, func(h heard) bool { return h.node == node })
		if i >= 0 && (via == raft.NoNode || other < via) && r.isRecent(now) && t.Hears(other) {
			via, process = other, r.Hears[i].process
		}
	}
	return via, process
}

// Process returns the latest known process of a node, see raft.Host.Incarnation. A node may restart while
// its link is broken.
func (t *Table) Process(node raft.NodeID) uint64 {
	if _, process := t.witness(node, time.Now()); process != 0 {
		return process
	}
	return t.links.Incarnation(node)
}

// Routed returns the nodes that have a Route, sorted.
func (t *Table) Routed(now time.Time) (routed []raft.NodeID) {
	for node := range t.state.Load().rows {
		if t.Route(node, now) != raft.NoNode {
			routed = append(routed, node)
		}
	}
	slices.Sort(routed)
	return routed
}

// Gone reports whether a node has not been Alive for a lasting time, during which this node was not
// isolated. If that node still runs, it has noticed that its metadata may be old.
func (t *Table) Gone(node raft.NodeID) bool { return t.row(node).absent >= lasting && !t.Alive(node) }

// isRecent is false for this node's own row, which it never receives.
func (r *row) isRecent(now time.Time) bool { return now.Sub(r.received) < reportAge }

// What can the node do?

// Stage returns the stage of a node's present process. That is Starting until it has reported another.
func (t *Table) Stage(node raft.NodeID) Stage { return t.present(node).Stage }

// Offers reports whether a node's present process has reported that it has a service.
func (t *Table) Offers(node raft.NodeID, service uint8) bool {
	return t.present(node).Services.has(service)
}

// Serves reports whether a node takes the work of clients through a service.
func (t *Table) Serves(node raft.NodeID, service uint8) bool {
	return t.links.Accepts(node) && t.Stage(node) == Serving && t.Offers(node, service)
}

// present returns the row of a node, unless its report is from an earlier process.
func (t *Table) present(node raft.NodeID) *row {
	if r := t.row(node); r.Process == t.Process(node) {
		return r
	}
	return &unknown
}

// OutOfService reports whether a node has said so of its replica. That holds until it says otherwise, also
// after its restart.
func (t *Table) OutOfService(node raft.NodeID, id raft.GroupID) bool {
	_, out := t.row(node).Replicas.OutOfService[id]
	return out
}

// InService reports whether this node hears a node, and the replica there is not OutOfService.
func (t *Table) InService(node raft.NodeID, id raft.GroupID) bool {
	return t.Hears(node) && !t.OutOfService(node, id)
}

// Disowns reports whether the leader in l has said that it does not serve the group.
func (t *Table) Disowns(id raft.GroupID, l raft.Leadership) bool {
	epoch, notLed := t.row(l.Leader).Replicas.NotLed[id]
	return notLed && (epoch >= l.Epoch || !l.Ready) || t.OutOfService(l.Leader, id)
}

// Is this node in contact with its cluster? (docs/internals/adr/0029-isolated-node.md)

// HearsMajority reports whether this node hears a majority of the metadata's voters.
func (t *Table) HearsMajority() bool {
	voters, heard := t.metadata.Voters(), 0
	for _, v := range voters {
		if t.Hears(v) {
			heard++
		}
	}
	return 2*heard > len(voters)
}

// HearsController reports whether this node knows a leader of the metadata, and hears it.
func (t *Table) HearsController() bool {
	leader := t.metadata.Leadership().Leader
	return leader != raft.NoNode && t.Hears(leader)
}

// Withdrawn reports whether this node has left its Raft groups because its disk is broken.
func (t *Table) Withdrawn() bool { return t.state.Load().withdrawn }

// SendsClientsAway reports whether this node is Withdrawn, or the cluster refuses its data directory. It
// stores no metadata then.
func (t *Table) SendsClientsAway() bool { return t.Withdrawn() || t.links.Refusal() != nil }

// Isolated reports whether this node may miss changes of the metadata.
func (t *Table) Isolated() bool {
	return t.SendsClientsAway() || !t.HearsMajority() ||
		t.state.Load().noController >= lasting && !t.HearsController()
}

// StaysIsolated reports whether waiting for the end of an isolation is pointless.
func (t *Table) StaysIsolated() bool {
	return t.SendsClientsAway() || t.state.Load().isolated >= lasting && t.Isolated()
}

// Useless reports whether this node can do nothing for a client. It is cheap while the node is well.
func (t *Table) Useless() bool {
	return t.SendsClientsAway() || t.state.Load().stranded && !t.HearsMajority()
}

// Is the disk sick? (docs/internals/adr/0038-health.md)

const (
	// SlowLimit and slowFactor: a disk is slow if all its recent probes took SlowLimit, and slowFactor
	// times as long as the slowest recent probe of most other nodes.
	SlowLimit  = 100 * time.Millisecond
	slowFactor = 10
	// HangLimit is how long a probe may take before the disk counts as hung.
	HangLimit = 5 * time.Second
	// quickLimit is the longest recent probe of a node to which a broken one sends its clients. So no
	// node withdraws if all share one struggling storage system.
	quickLimit = HangLimit / 2
)

// Disk returns the condition of a node's disk. It is Healthy for a node that has reported nothing lately.
func (t *Table) Disk(node raft.NodeID, now time.Time) nodestate.Condition {
	if r := t.row(node); node == t.self || r.isRecent(now) {
		return r.Disk.Condition
	}
	return nodestate.Healthy
}

// IsSlow compares this node's fastest recent probe with the disks of the others. A disk that was slow stays
// so until the difference has halved, whatever outliers the others have. So leaders do not move to and fro.
func (t *Table) IsSlow(fastest time.Duration, was bool, now time.Time) bool {
	if was {
		fastest *= 2
	}
	compared, faster := 0, 0
	for node, r := range t.state.Load().rows {
		theirs := r.Disk.Slowest
		if was {
			theirs = r.Disk.Fastest
		}
		switch {
		case !r.isRecent(now) && node != t.self && t.Hears(node):
			compared++ // its next report may show a disk that is as slow
		case !r.isRecent(now), r.Disk.Condition.Broken(), r.Disk.Slowest == 0:
		case theirs*slowFactor <= fastest:
			compared, faster = compared+1, faster+1
		default:
			compared++
		}
	}
	return fastest >= SlowLimit && 2*faster > compared
}

// ShouldWithdraw decides whether this node leaves its groups and sends its clients away. That helps only
// if a majority of the metadata's voters works. A node that is withdrawn takes a silent voter for working,
// because its own disk may keep it from connecting. A node that has lost files must acknowledge nothing.
func (t *Table) ShouldWithdraw(now time.Time) bool {
	own := t.row(t.self).Disk
	if own.Condition == nodestate.Lost || !own.Condition.Broken() {
		return own.Condition == nodestate.Lost
	}
	voters, working := t.metadata.Voters(), 0
	for _, v := range voters {
		quick := t.row(v).isRecent(now) && t.row(v).Disk.Slowest < quickLimit
		if !t.Disk(v, now).Broken() && (t.Withdrawn() || quick) {
			working++
		}
	}
	return 2*working > len(voters)
}

// Should the node lead?

// Fitness says how well a node is suited to lead.
type Fitness int

// The degrees of Fitness, from the worst to the best.
const (
	Absent     Fitness = iota // it is down or stops
	Impaired                  // its disk is full or broken
	WrongClock                // it would end delays, locks and transactions at the wrong time
	Slow
	Demoted // by an operator
	Flapping
	Fit
)

const (
	// A node must work for firstProbation before it gets its leaderships back. Each further failure
	// triples that time, up to maxFailures. One failure is forgotten for each forgiveAfter without another.
	firstProbation = 3 * time.Second
	maxFailures    = 5
	forgiveAfter   = 5 * time.Minute
)

// Fitness returns how well a node is suited to lead.
func (t *Table) Fitness(node raft.NodeID, now time.Time) Fitness {
	switch disk := t.Disk(node, now); {
	case !t.links.Accepts(node):
		return Absent
	case disk != nodestate.Slow && disk.AffectsNode():
		return Impaired
	case t.row(node).WrongClock:
		return WrongClock
	case disk == nodestate.Slow:
		return Slow
	case t.image().Demoted(node):
		return Demoted
	case t.row(node).history.flaps(now):
		return Flapping
	}
	return Fit
}

// Stable reports whether a node serves clients, and has worked for long enough to get its leaderships back.
func (t *Table) Stable(node raft.NodeID, now time.Time) bool {
	return t.Stage(node) == Serving && t.row(node).history.stable(now)
}

// State returns what commands and the console show of a node.
func (t *Table) State(node raft.NodeID, now time.Time) nodestate.State {
	h, s := t.row(node).history, nodestate.State{Disk: t.Disk(node, now), Demoted: t.image().Demoted(node)}
	if !t.Alive(node) {
		s.DownSince, s.DownEarlier = h.downSince, !h.seen
	} else if !h.wellSince.IsZero() && h.flaps(now) {
		s.LeadsFrom = h.probationEnd()
	}
	return s
}

// next returns the history after a tick. The node is not blamed for a failure that may be this node's.
func (h history) next(now time.Time, up, well, blamed bool) history {
	switch {
	case up:
		h.seen, h.downSince = true, time.Time{}
	case h.downSince.IsZero():
		h.downSince = now
	}
	switch wasWell := !h.wellSince.IsZero(); {
	case well && !wasWell:
		h.wellSince = now
	case !well && wasWell:
		h.failures = max(h.failures-int(now.Sub(h.wellSince)/forgiveAfter), 0)
		if h.wellSince = (time.Time{}); blamed {
			h.failures = min(h.failures+1, maxFailures)
		}
	}
	return h
}

// probationEnd returns when a node that is well may lead again.
func (h history) probationEnd() time.Time {
	wait := firstProbation
	for range h.failures - 1 {
		wait *= 3
	}
	return h.wellSince.Add(wait)
}

func (h history) stable(now time.Time) bool {
	return !h.wellSince.IsZero() && !now.Before(h.probationEnd())
}

// flaps reports whether the node is on probation after repeated failures.
func (h history) flaps(now time.Time) bool { return h.failures > 1 && !h.stable(now) }

// Is this node's clock right? It deletes or ends nothing by age unless ClockAgreed allows it.

const (
	// clockTolerance is how far two clocks may differ and still agree. A record can expire that much early.
	clockTolerance = time.Minute
	// clockAge is how long the reading of another clock counts.
	clockAge = time.Minute
)

// ClockAgreed reports whether most clocks agree with wall, which is a fresh reading of the system clock. It
// is false until a majority of the voters has answered. A single node trusts its own clock.
func (t *Table) ClockAgreed(wall time.Time) bool { return t.judgeClock(wall, time.Now()).agreed }

// CorrectTime returns wall, or the time of the other clocks if they outvote this one. It is for dates that
// are stored, and that other nodes compare with their clocks later.
func (t *Table) CorrectTime(wall time.Time) time.Time {
	if v := t.judgeClock(wall, time.Now()); v.outvoted {
		return wall.Round(0).Add(-v.ahead)
	}
	return wall
}

// ClockAhead returns how far wall is ahead of the clocks that dispute it; behind if it is negative. It is 0
// if the clock is agreed, or if too few voters have answered.
func (t *Table) ClockAhead(wall time.Time) time.Duration { return t.judgeClock(wall, time.Now()).ahead }

// clockVerdict is the zero value if too few voters have answered.
type clockVerdict struct {
	agreed   bool
	ahead    time.Duration // of the median clock among those that disagree; 0 if agreed
	outvoted bool          // more clocks agree with that one than with this node's
}

// judgeClock needs answers from a majority of the voters, as the metadata does. Of the clocks that it
// knows, more must agree than disagree. So one wrong clock stops only its own node, and two nodes that
// differ both wait. The readings age by the monotonic clock of now, so the verdict follows at once when the
// system clock is set.
func (t *Table) judgeClock(wall, now time.Time) clockVerdict {
	s, answered, agreeing := t.state.Load(), 0, 1
	var lags []time.Duration
	for _, node := range s.voters {
		r := s.row(node)
		if node != t.self && now.Sub(r.answered) >= clockAge {
			continue
		}
		if answered++; r.clock.IsZero() {
			continue
		}
		if lag := r.clockLag(wall, now); lag.Abs() <= clockTolerance {
			agreeing++
		} else {
			lags = append(lags, lag)
		}
	}
	switch {
	case 2*answered <= len(s.voters):
		return clockVerdict{}
	case agreeing > len(lags):
		return clockVerdict{agreed: true}
	}
	slices.Sort(lags)
	median := lags[len(lags)/2]
	alike := slices.DeleteFunc(lags, func(lag time.Duration) bool { return (lag - median).Abs() > clockTolerance })
	return clockVerdict{ahead: median, outvoted: len(alike) > agreeing}
}

// clockLag returns how far the node's clock is behind wall.
func (r *row) clockLag(wall, now time.Time) time.Duration {
	return wall.Round(0).Sub(r.clock.Add(now.Sub(r.answered)))
}
