package group

import (
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// upgrade turns a classic group with members into a consumer group, because the first member of the
// consumer protocol joins. The classic members keep their assignments. They learn from
// REBALANCE_IN_PROGRESS that they have to rejoin: in the responses to their waiting requests, or to
// the next heartbeat.
func (l *Leader) upgrade(g *classicGroup, now time.Time) (*consumerChange, *refusal) {
	no := func(why string) (*consumerChange, *refusal) {
		l.env.Logger.Info("group cannot change to the consumer protocol", "group", g.id, "reason", why)
		return nil, refuse(kerr.GroupIDNotFound, "Group %s is not a consumer group.", g.id)
	}
	switch {
	case !l.env.Config.ConsumerMigration.upgrades():
		return no("group.consumer.migration.policy does not allow it")
	case !g.isConsumer():
		return no("its members are not consumers")
	case len(g.members) > int(l.env.Config.ConsumerMaxSize):
		return no("it has more members than group.consumer.max.size")
	}
	subscriptions := make([]memberSubscription, len(g.members))
	assignments := make([]ownership, len(g.members))
	epoch := max(g.generation, firstEpoch)
	taken := ownership{}
	for i, m := range g.members {
		var ok bool
		if subscriptions[i], ok = m.consumerSubscription(g.protocol); !ok {
			return no("a subscription cannot be read")
		}
		partitions, err := parseAssignment(m.assignment)
		if err != nil {
			return no("an assignment cannot be read")
		}
		assignments[i] = l.ownedOnce(partitions, epoch, taken)
	}

	l.env.Logger.Info("group changes to the consumer protocol", "group", g.id, "members", len(g.members), "epoch", epoch)
	for _, m := range g.members {
		m.answerJoin(joinError(m.id, kerr.RebalanceInProgress))
		m.answerSync(syncError(kerr.RebalanceInProgress))
	}
	l.dropClassicGroup(g)
	c := l.consumerChange(l.newConsumerGroup(g.id, newConsumerState()))
	c.set(epoch, epoch, 0)
	for i, s := range subscriptions {
		a := memberAssignment{epoch: epoch, previousEpoch: epoch, assigned: assignments[i], revoking: ownership{}}
		c.do(consumerMemberStored{g.id, s})
		c.do(consumerTargetStored{g.id, s.id, assignments[i].partitions()})
		c.do(consumerAssignmentStored{g.id, s.id, a})
		l.restartConsumerSession(c.group, c.group.members[s.id], now)
	}
	c.group.targetBytes = sizeOfTargets(maps.Values(c.group.target))
	return c, nil
}

// consumerSubscription returns the member's properties in the form of the consumer protocol. It
// returns false if the subscription is invalid.
func (m *member) consumerSubscription(chosen string) (memberSubscription, bool) {
	metadata := m.subscription(chosen)
	if metadata == nil && len(m.protocols) > 0 {
		metadata = m.protocols[0].metadata // on its first join no protocol is chosen yet
	}
	said, err := parseConsumerSubscription(metadata)
	if err != nil {
		return memberSubscription{}, false
	}
	return memberSubscription{
		id: m.id, instanceID: m.instanceID, rackID: said.rackID, client: m.client,
		rebalanceTimeout: int32(m.rebalanceTimeout / time.Millisecond),
		topics:           sortedSet(said.topics),
		classic:          &classicSubscription{int32(m.sessionTimeout / time.Millisecond), m.protocols},
	}, true
}

// ownedOnce returns the partitions that a group's leader has assigned to a member. It leaves out
// the partitions in taken and adds the others to it, because a client can assign a partition twice.
func (l *Leader) ownedOnce(names map[string][]int32, epoch int32, taken ownership) ownership {
	owned := ownership{}
	for name, partitions := range names {
		id, _, ok := l.env.Topics().ByName(name)
		if !ok {
			continue
		}
		for _, partition := range partitions {
			if !taken.has(id, partition) {
				taken.add(id, partition, epoch)
				owned.add(id, partition, epoch)
			}
		}
	}
	return owned
}

// downgrade turns a consumer group whose members all use the classic protocol into a classic group.
// Each member gets its target assignment. It returns nil, and changes nothing, if the configuration
// forbids it.
func (l *Leader) downgrade(c *consumerChange, now time.Time) *classicGroup {
	g := c.group
	switch {
	case !l.env.Config.ConsumerMigration.downgrades():
		l.env.Logger.Info("group stays with the consumer protocol", "group", g.id, "reason", "group.consumer.migration.policy")
		return nil
	case len(g.members) > int(l.env.Config.MaxSize):
		l.env.Logger.Info("group stays with the consumer protocol", "group", g.id, "reason", "group.max.size")
		return nil
	}
	classic := newClassicGroup(g.id)
	classic.generation, classic.protocolType = g.epoch, consumerProtocolType
	classic.setState(stateStable, now)
	for id, m := range sorted(g.members) {
		classic.add(&member{
			id: id, instanceID: m.instanceID, client: m.client,
			rebalanceTimeout: millis(m.rebalanceTimeout), sessionTimeout: millis(m.classic.sessionTimeout),
			protocols:  m.classic.protocols,
			assignment: m.classicAssignment(g.target[id], l.env.Topics()),
		})
	}
	classic.protocol = classic.selectProtocol()
	classic.subscribed = classic.subscribedTopics()
	l.dropConsumerGroup(g)
	l.addClassic(classic)
	assignments := make(map[string][]byte, len(classic.members))
	for _, m := range classic.members {
		assignments[m.id] = m.assignment
		l.restartSession(m, now)
	}
	c.records = append(c.records, groupStored{g.id, classic.membership(assignments)})
	l.env.Logger.Info("group changes to the classic protocol", "group", g.id, "members", len(classic.members))
	return classic
}

// makeClassic turns an empty consumer or streams group into a classic group.
func (l *Leader) makeClassic(id string, now time.Time) {
	if g := l.consumers[id]; g != nil {
		l.dropConsumerGroup(g)
	}
	if g := l.streams[id]; g != nil {
		l.dropStreamsGroup(g)
	}
	classic := newClassicGroup(id)
	classic.protocolType, classic.stateTime = consumerProtocolType, now.UnixMilli()
	l.addClassic(classic)
	l.write(id, []record{groupStored{id, classic.membership(nil)}}, false, func(time.Time, *kerr.Error) {})
}
