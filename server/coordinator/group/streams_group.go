package group

import (
	"maps"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/timers"
	"balsa/server/coordinator/streams"
)

// streamsGroup is a streams group in the Leader. Its state includes the records that are not
// committed yet. The other fields are indexes, timers and caches.
type streamsGroup struct {
	id string
	*streamsState
	holders map[streams.Task]map[string]taskRole // by member id: the roles of the members that have a task or still have to revoke it
	live    map[string]*memberTimers             // by member id
	readBy  map[string]string                    // see readers
	layout  streamsLayout
	// targetBytes is the size of the latest target assignment. It stays when a member leaves, so
	// that the others can take over at the user's limit.
	targetBytes int64
	// gathering is armed during the initial rebalance delay (streams.initial.rebalance.delay.ms).
	// All members that join until it fires get one common assignment.
	gathering     timers.Timer
	gatheringEnds time.Time
	creation      topicCreation
	// shutdown is the member that has asked all members to stop; "" for none. A new leader does not
	// know it.
	shutdown string
	// endpointEpoch grows with every change of the endpoints or their tasks. It is not stored.
	// After a failover it starts from the clock, so that it differs from every epoch that members
	// know.
	endpointEpoch int32
	emptiness
}

// streamsLayout is the result of planning a group's topology for one version of the metadata.
type streamsLayout struct {
	version uint64 // 0 before the first planning
	hash    uint64 // see hashTopics
	plan    *streams.Plan
}

// newStreamsGroup returns a group with the given state, which it takes over. The caller adds the
// group to l.streams.
func (l *Leader) newStreamsGroup(id string, state *streamsState) *streamsGroup {
	g := &streamsGroup{id: id, streamsState: state, holders: map[streams.Task]map[string]taskRole{}, live: map[string]*memberTimers{}}
	g.targetBytes = sizeOfTargets(maps.Values(state.target))
	g.gathering.Fire = func(now time.Time) {
		layout, r := g.layOut(g.topology, l.env.Topics())
		if len(g.members) == 0 || r != nil {
			return // the next heartbeat gets the error
		}
		c := l.streamsChange(g)
		c.advance(layout, false)
		c.retarget(now) // the next heartbeat gets a refusal
		c.commit(func(*kerr.Error) {})
	}
	for _, m := range state.members {
		g.index(m)
		l.addStreamsTimers(g, m.id)
	}
	return g
}

// startStreamsTimers starts the timers of all members after the group was loaded. Each member gets
// its full timeouts. It also sets the first endpointEpoch.
func (l *Leader) startStreamsTimers(g *streamsGroup, now time.Time) {
	g.endpointEpoch = int32(now.Unix() & math.MaxInt32)
	for id, m := range sorted(g.members) {
		l.restartStreamsSession(g, id, now)
		if m.state == memberRevoking {
			l.timers.Schedule(&g.live[id].rebalance, now.Add(millis(m.rebalanceTimeout)))
		}
	}
}

// addStreamsTimers creates the timers of a new member.
func (l *Leader) addStreamsTimers(g *streamsGroup, id string) {
	g.live[id] = l.newMemberTimers(g.id, id, func(time.Time) {
		c := l.streamsChange(g)
		c.remove(id)
		c.commit(func(*kerr.Error) {})
	})
}

// restartStreamsSession gives a member its full session timeout again.
func (l *Leader) restartStreamsSession(g *streamsGroup, id string, now time.Time) {
	timeout := l.sessionTimeout(g.id, streamsType, l.env.Config.StreamsSessionTimeout)
	l.timers.Schedule(&g.live[id].session, now.Add(timeout))
}

// dropStreamsGroup removes a group from memory, because it is deleted or becomes a classic group.
func (l *Leader) dropStreamsGroup(g *streamsGroup) {
	for id := range g.live {
		l.removeTimers(g.live, id)
	}
	l.timers.Cancel(&g.gathering)
	delete(l.streams, g.id)
}

// tasks calls f with each task that a member has or still has to revoke.
func (m *streamsMember) tasks(f func(t streams.Task, role taskRole)) {
	for _, set := range []heldTasks{m.assigned, m.revoking} {
		for kind, partitions := range set {
			for partition := range partitions {
				f(streams.Task{Subtopology: kind.subtopology, Partition: partition}, kind.role)
			}
		}
	}
}

func (g *streamsGroup) index(m *streamsMember) {
	m.tasks(func(t streams.Task, role taskRole) {
		if g.holders[t] == nil {
			g.holders[t] = map[string]taskRole{}
		}
		g.holders[t][m.id] = role
	})
}

func (g *streamsGroup) unindex(m *streamsMember) {
	m.tasks(func(t streams.Task, _ taskRole) {
		delete(g.holders[t], m.id)
		if len(g.holders[t]) == 0 {
			delete(g.holders, t)
		}
	})
}

// free returns a function that reports whether a member can get a task. Only one member at a time
// can have it as active task. A process can have it only once, in any role, because the members of
// a process share the directory with the task's state.
func (g *streamsGroup) free(m *streamsMember) func(kind taskKind, partition int32) bool {
	return func(kind taskKind, partition int32) bool {
		for holder, role := range g.holders[streams.Task{Subtopology: kind.subtopology, Partition: partition}] {
			if holder == m.id {
				continue // its own other role, which it revokes first
			}
			if role == activeTask && kind.role == activeTask || g.members[holder].process == m.process {
				return false
			}
		}
		return true
	}
}

func (g *streamsGroup) memberCount() int { return len(g.members) }

func (g *streamsGroup) memberEpoch(id string) (epoch int32, classic, ok bool) {
	m := g.members[id]
	if m == nil {
		return 0, false, false
	}
	return m.epoch, false, true
}

func (g *streamsGroup) heldSince(member string, p committedPartition, epoch int32) bool {
	subtopology, ok := g.readers()[p.topic]
	return ok && g.members[member].heldAssignment.heldSince(taskKind{activeTask, subtopology}, p.partition, epoch)
}

func (g *streamsGroup) subscribes(Topics, time.Time) func(topic string) bool {
	return func(topic string) bool {
		_, ok := g.readers()[topic]
		return ok && len(g.members) > 0
	}
}

func (g *streamsGroup) emptyAt(now time.Time) int64 { return g.since(len(g.members), now) }

// readers returns the ids of the subtopologies that read topics, by topic name.
func (g *streamsGroup) readers() map[string]string {
	if g.readBy == nil && g.topology != nil {
		g.readBy = g.topology.Readers()
	}
	return g.readBy
}

// streamsNotReady is the state of a streams group whose topics are missing or wrongly partitioned.
// The other states are those of consumer groups.
const streamsNotReady = "NotReady"

func (g *streamsGroup) stateName() string {
	switch {
	case len(g.members) == 0:
		return consumerEmpty
	case g.topology == nil || g.validated != g.topology.Epoch:
		return streamsNotReady
	case g.epoch > g.targetEpoch:
		return consumerAssigning
	}
	for _, m := range g.members {
		if m.state != memberStable || m.epoch != g.targetEpoch {
			return consumerReconciling
		}
	}
	return consumerStable
}

// streamsChange is one decision about a streams group: a list of records, which take effect in the
// Leader at once and are written together.
type streamsChange struct {
	leader  *Leader
	group   *streamsGroup
	records []record
}

func (l *Leader) streamsChange(g *streamsGroup) *streamsChange {
	return &streamsChange{leader: l, group: g}
}

func (c *streamsChange) do(r epochRecord[*streamsState]) {
	g, id := c.group, r.member()
	old := g.members[id]
	if old != nil {
		g.unindex(old)
	}
	r.applyTo(g.streamsState)
	if m := g.members[id]; m != nil {
		g.index(m)
		if old == nil {
			c.leader.addStreamsTimers(g, id)
		}
	} else if old != nil {
		c.leader.removeTimers(g.live, id)
	}
	c.records = append(c.records, r)
}

// remove removes a member. Its tasks are free at once, and the next heartbeat of another member
// computes the new assignment.
func (c *streamsChange) remove(id string) {
	g := c.group
	if g.members[id].endpoint != nil {
		g.endpointEpoch++
	}
	c.do(streamsMemberRemoved{g.id, id})
	if len(g.members) == 0 {
		g.shutdown, g.targetBytes = "", 0
	}
	next := g.streamsEpochs
	next.epoch++
	c.do(streamsGroupStored{g.id, next})
}

// commit calls done when this change, and every earlier one of the group, is durable.
func (c *streamsChange) commit(done func(err *kerr.Error)) {
	c.leader.commit(c.group.id, c.records, done)
}
