package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// leaveConsumer answers a heartbeat by which a member leaves. A static member may leave
// temporarily.
func (l *Leader) leaveConsumer(b consumerCall) *refusal {
	req := b.req
	g := l.consumers[req.Group]
	if g == nil {
		return l.notFound(req.Group, consumerType)
	}
	m := g.members[req.MemberID]
	if req.InstanceID != nil {
		current := g.members[g.static[*req.InstanceID]]
		switch {
		case current == nil:
			return refuse(kerr.UnknownMemberID, "Instance id %s is unknown.", *req.InstanceID)
		case current != m:
			return refuse(kerr.FencedInstanceID, "Static member %s with instance id %s was fenced by member %s.",
				req.MemberID, *req.InstanceID, current.id)
		}
	}
	if m == nil {
		return refuse(kerr.UnknownMemberID, "Member %s is not a member of group %s.", req.MemberID, g.id)
	}
	c := l.consumerChange(g)
	if req.MemberEpoch == staticLeftEpoch {
		l.env.Logger.Info("static group member is away", "group", g.id, "member", m.id, "instance", *req.InstanceID)
		a := m.memberAssignment
		a.epoch, a.revoking = staticLeftEpoch, ownership{}
		l.timers.Cancel(&g.live[m.id].rebalance)
		c.do(consumerAssignmentStored{g.id, m.id, a})
	} else {
		l.logRebalance(len(g.members) > 1, "group member left",
			"group", g.id, "member", m.id)
		l.removeConsumers(c, b.now, []string{m.id})
	}
	resp := kmsg.NewPtrConsumerGroupHeartbeatResponse()
	resp.MemberID, resp.MemberEpoch = &req.MemberID, req.MemberEpoch
	c.commit(whenDurable(req, resp, b.reply))
	return nil
}

// removeConsumers removes members. Their partitions are free at once, and the next heartbeat of
// another member computes the new assignment. If only classic members are left, the group becomes a
// classic group.
func (l *Leader) removeConsumers(c *consumerChange, now time.Time, ids []string) {
	g := c.group
	hadConsumers := g.consumers() > 0
	for _, id := range ids {
		c.do(consumerMemberRemoved{g.id, id})
	}
	if len(g.members) == 0 {
		g.targetBytes, g.topics.matches = 0, nil
	}
	if hadConsumers && g.consumers() == 0 && len(g.members) > 0 {
		if classic := l.downgrade(c, now); classic != nil {
			l.prepareRebalance(classic, now, "the group changed to the classic protocol")
			return
		}
	}
	c.set(g.epoch+1, g.targetEpoch, g.hashSubscribed(l.env.Topics(), now))
}

// consumers returns the number of members that use the consumer protocol.
func (g *consumerGroup) consumers() (n int) {
	for _, m := range g.members {
		if m.classic == nil {
			n++
		}
	}
	return n
}
