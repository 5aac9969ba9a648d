package group

import (
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"balsa/internal/invariant"
)

// consumerGroup is a group of the consumer protocol in the Leader. Its state includes the records
// that are not committed yet. The other fields are indexes, timers and caches.
type consumerGroup struct {
	id string
	*consumerState
	owners map[topicID]map[int32]string // member id of the owner; a member that still has to revoke a partition owns it
	static map[string]string            // group.instance.id to member id
	live   map[string]*memberTimers     // by member id
	topics subscribedTopics
	// targetBytes is the size of the latest target assignment. It stays when a member leaves, so
	// that the others can take over at the user's limit.
	targetBytes int64
	emptiness
}

// newConsumerGroup returns a group with the given state, which it takes over. The caller adds the
// group to l.consumers.
func (l *Leader) newConsumerGroup(id string, state *consumerState) *consumerGroup {
	g := &consumerGroup{
		id:            id,
		consumerState: state,
		owners:        map[topicID]map[int32]string{},
		static:        map[string]string{},
		live:          map[string]*memberTimers{},
		topics:        subscribedTopics{regexes: l.regexes()},
		targetBytes:   sizeOfTargets(maps.Values(state.target)),
	}
	for _, m := range state.members {
		g.index(m)
		l.addConsumerTimers(g, m.id)
	}
	return g
}

// addConsumerTimers creates the timers of a new member.
func (l *Leader) addConsumerTimers(g *consumerGroup, id string) {
	g.live[id] = l.newMemberTimers(g.id, id, func(now time.Time) {
		c := l.consumerChange(g)
		l.removeConsumers(c, now, []string{id})
		c.commit(func(*kerr.Error) {})
	})
}

// startConsumerTimers starts the timers of all members after the group was loaded. Each member gets
// its full timeouts.
func (l *Leader) startConsumerTimers(g *consumerGroup, now time.Time) {
	for id, m := range sorted(g.members) {
		l.restartConsumerSession(g, m, now)
		if m.state == memberRevoking && m.classic == nil {
			l.timers.Schedule(&g.live[id].rebalance, now.Add(millis(m.rebalanceTimeout)))
		}
	}
}

// restartConsumerSession gives a member its full session timeout again.
func (l *Leader) restartConsumerSession(g *consumerGroup, m *consumerMember, now time.Time) {
	timeout := l.sessionTimeout(g.id, consumerType, l.env.Config.ConsumerSessionTimeout)
	if m.classic != nil {
		timeout = millis(m.classic.sessionTimeout)
	}
	l.timers.Schedule(&g.live[m.id].session, now.Add(timeout))
}

// dropConsumerGroup removes a group from memory, because it is deleted or becomes a classic group.
func (l *Leader) dropConsumerGroup(g *consumerGroup) {
	for id := range g.live {
		l.removeTimers(g.live, id)
	}
	delete(l.consumers, g.id)
}

func (g *consumerGroup) index(m *consumerMember) {
	if m.instanceID != nil {
		g.static[*m.instanceID] = m.id
	}
	for _, set := range []ownership{m.assigned, m.revoking} {
		for topic, partitions := range set {
			if g.owners[topic] == nil {
				g.owners[topic] = map[int32]string{}
			}
			for partition := range partitions {
				_, taken := g.owners[topic][partition]
				invariant.Check(!taken, "group %q: partition %x/%d is given to %q too", g.id, topic, partition, m.id)
				g.owners[topic][partition] = m.id
			}
		}
	}
}

func (g *consumerGroup) unindex(m *consumerMember) {
	if m.instanceID != nil && g.static[*m.instanceID] == m.id {
		delete(g.static, *m.instanceID)
	}
	for _, set := range []ownership{m.assigned, m.revoking} {
		for topic, partitions := range set {
			for partition := range partitions {
				delete(g.owners[topic], partition)
			}
			if len(g.owners[topic]) == 0 {
				delete(g.owners, topic)
			}
		}
	}
}

// free reports whether a partition has no owner.
func (g *consumerGroup) free(topic topicID, partition int32) bool {
	_, taken := g.owners[topic][partition]
	return !taken
}

func (g *consumerGroup) memberCount() int { return len(g.members) }

func (g *consumerGroup) memberEpoch(id string) (epoch int32, classic, ok bool) {
	m := g.members[id]
	if m == nil {
		return 0, false, false
	}
	return m.epoch, m.classic != nil, true
}

func (g *consumerGroup) heldSince(member string, p committedPartition, epoch int32) bool {
	return g.members[member].heldSince(p.id, p.partition, epoch)
}

func (g *consumerGroup) subscribes(topics Topics, now time.Time) func(topic string) bool {
	names, done := g.subscribed(topics, now)
	// Until its topics are known, a regular expression may match every topic that it can find.
	return func(topic string) bool { return names[topic] || !done && g.topics.mayDescribe(topic) }
}

func (g *consumerGroup) emptyAt(now time.Time) int64 { return g.since(len(g.members), now) }

// reconciled reports whether a member has its target assignment.
func (g *consumerGroup) reconciled(m *consumerMember) bool {
	return m.state == memberStable && m.epoch == g.targetEpoch
}

// The states of a consumer group, with Kafka's names.
const (
	consumerEmpty       = "Empty"
	consumerAssigning   = "Assigning"
	consumerReconciling = "Reconciling"
	consumerStable      = "Stable"
)

func (g *consumerGroup) stateName() string {
	switch {
	case len(g.members) == 0:
		return consumerEmpty
	case g.epoch > g.targetEpoch:
		return consumerAssigning
	}
	for _, m := range g.members {
		if !g.reconciled(m) {
			return consumerReconciling
		}
	}
	return consumerStable
}

// consumerChange is one decision about a consumer group: a list of records, which take effect in
// the Leader at once and are written together.
type consumerChange struct {
	leader  *Leader
	group   *consumerGroup
	records []record
}

func (l *Leader) consumerChange(g *consumerGroup) *consumerChange {
	return &consumerChange{leader: l, group: g}
}

func (c *consumerChange) do(r epochRecord[*consumerState]) {
	g := c.group
	id := r.member()
	old := g.members[id]
	if old != nil {
		g.unindex(old)
	}
	r.applyTo(g.consumerState)
	if m := g.members[id]; m != nil {
		g.index(m)
		if old == nil {
			c.leader.addConsumerTimers(g, id)
		}
	} else if old != nil {
		c.leader.removeTimers(g.live, id)
	}
	c.records = append(c.records, r)
}

// commit calls done when this change, and every earlier one of the group, is durable.
func (c *consumerChange) commit(done func(err *kerr.Error)) {
	c.leader.commit(c.group.id, c.records, done)
}

// set stores the group's epochs.
func (c *consumerChange) set(epoch, targetEpoch int32, topicsHash uint64) {
	c.do(consumerGroupStored{c.group.id, epoch, targetEpoch, topicsHash})
}
