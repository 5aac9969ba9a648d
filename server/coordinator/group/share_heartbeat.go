package group

import (
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (r *refusal) shareResponse() *kmsg.ShareGroupHeartbeatResponse {
	resp := kmsg.NewPtrShareGroupHeartbeatResponse()
	resp.ErrorCode, resp.ErrorMessage = r.err.Code, &r.message
	return resp
}

// shareCall is a ShareGroupHeartbeat that is being handled.
type shareCall struct {
	call[*kmsg.ShareGroupHeartbeatRequest]
}

// shareHeartbeat answers ShareGroupHeartbeat, by which a member joins, stays in and leaves a share
// group.
func (l *Leader) shareHeartbeat(now time.Time, client Client, req *kmsg.ShareGroupHeartbeatRequest, reply Reply) {
	b := shareCall{call[*kmsg.ShareGroupHeartbeatRequest]{now, client, req, reply}}
	r := validateShareHeartbeat(req)
	switch {
	case r != nil:
	case req.MemberEpoch == leftEpoch:
		r = l.leaveShare(b)
	case l.subscribeOnly(b):
	default:
		r = l.updateShareMember(b)
	}
	if r != nil {
		reply(r.shareResponse())
	}
}

func validateShareHeartbeat(req *kmsg.ShareGroupHeartbeatRequest) *refusal {
	empty := func(s string) bool { return strings.TrimSpace(s) == "" }
	switch {
	case empty(req.MemberID):
		return refuse(kerr.InvalidRequest, "MemberId can't be empty.")
	case empty(req.GroupID):
		return refuse(kerr.InvalidRequest, "GroupId can't be empty.")
	case req.RackID != nil && empty(*req.RackID):
		return refuse(kerr.InvalidRequest, "RackId can't be empty.")
	case req.MemberEpoch == 0 && len(req.SubscribedTopicNames) == 0:
		return refuse(kerr.InvalidRequest, "SubscribedTopicNames must be set in first request.")
	case req.MemberEpoch < leftEpoch:
		return refuse(kerr.InvalidRequest, "MemberEpoch is invalid.")
	}
	return nil
}

// updateShareMember answers the heartbeat of a member that joins or stays.
func (l *Leader) updateShareMember(b shareCall) *refusal {
	req := b.req
	if namesSize(req.SubscribedTopicNames) > l.env.Config.MaxMemberBytes {
		return refuse(kerr.InvalidRequest, "The subscription is too large.")
	}
	c, r := l.shareGroupFor(b)
	if r != nil {
		return r
	}
	g := c.group
	before := g.members[req.MemberID]
	if r := before.checkEpoch(req, g.id); r != nil {
		return r
	}
	l.shares[g.id] = g
	changed := c.subscribe(b, before)
	c.refreshTopics(b.now, changed)
	c.retarget()
	m := c.reconcile(req.MemberID)
	l.restartShareSession(g, m.id, b.now)

	resp := kmsg.NewPtrShareGroupHeartbeatResponse()
	resp.MemberID, resp.MemberEpoch = &req.MemberID, m.epoch
	resp.HeartbeatIntervalMillis = int32(l.shareHeartbeatInterval(g, b.now).Milliseconds())
	if req.MemberEpoch == 0 || req.SubscribedTopicNames != nil || before == nil || !m.assigned.equal(before.assigned) {
		resp.Assignment = shareHeartbeatAssignment(m.assigned)
	}
	c.commit(whenDurable(b.req, resp, b.reply))
	return nil
}

// shareGroupFor returns the group of a heartbeat, as a change to which the heartbeat's records are
// added. If a member joins a group that does not exist, the change creates it, and the caller adds
// the group to l.shares.
func (l *Leader) shareGroupFor(b shareCall) (*shareChange, *refusal) {
	id := b.req.GroupID
	if g := l.shares[id]; g != nil {
		if limit := l.env.Config.ShareMaxSize; len(g.members) >= int(limit) && g.members[b.req.MemberID] == nil {
			return nil, refuse(kerr.GroupMaxSizeReached, "The share group has reached its maximum capacity of %d members.", limit)
		}
		if n := namesSize(b.req.SubscribedTopicNames); n > 0 && g.size(b.req.MemberID)+n > l.env.Config.MaxGroupBytes {
			return nil, refuse(kerr.GroupMaxSizeReached, "The subscriptions of the share group are too large together.")
		}
		return l.shareChange(g), nil
	}
	if b.req.MemberEpoch != 0 && !l.exists(id) {
		return nil, refuse(kerr.GroupIDNotFound, "Share group %s not found.", id)
	}
	return l.createShareGroup(id, b.now)
}

// createShareGroup returns a change that creates a share group. The caller adds the group to
// l.shares. It fails if there is a group of another type.
func (l *Leader) createShareGroup(id string, now time.Time) (*shareChange, *refusal) {
	switch {
	case l.exists(id):
		return nil, l.notFound(id, shareType)
	case l.writing[id] > 0 && l.deleting[id] == 0:
		// A commit in progress may create a simple group with this id.
		return nil, refuse(kerr.CoordinatorLoadInProgress, "Offsets of group %s are being written.", id)
	}
	c := l.shareChange(l.newShareGroup(id, newShareState(), now))
	c.set(firstEpoch, firstEpoch, 0)
	return c, nil
}

// checkEpoch fences a member with a wrong epoch. See checkMemberEpoch. The previous epoch is always
// accepted.
func (m *shareMember) checkEpoch(req *kmsg.ShareGroupHeartbeatRequest, group string) *refusal {
	switch {
	case m == nil && req.MemberEpoch != 0:
		return refuse(kerr.UnknownMemberID, "Member %s is not a member of group %s.", req.MemberID, group)
	case m == nil:
		return nil
	case req.MemberEpoch > 0 && req.MemberEpoch < m.epoch && req.MemberEpoch != m.previousEpoch:
		return refuse(kerr.FencedMemberEpoch, "The share group member has a smaller member epoch (%d) than the one known by "+
			"the group coordinator (%d), and it does not match the previous member epoch (%d). The member must abandon all its "+
			"partitions and rejoin.", req.MemberEpoch, m.epoch, m.previousEpoch)
	}
	return checkMemberEpoch(shareType, req.MemberEpoch, m.epoch, true)
}

// subscription returns the member's new subscription. Fields that the request leaves out keep their
// values.
func (b shareCall) subscription(before *shareMember) shareSubscription {
	s := before.shareSubscription
	s.id, s.client = b.req.MemberID, b.client
	if b.req.RackID != nil {
		s.rackID = b.req.RackID
	}
	if b.req.SubscribedTopicNames != nil {
		s.topics = sortedSet(b.req.SubscribedTopicNames)
	}
	return s
}

// subscribe stores a member's subscription. It reports whether a new assignment is needed.
func (c *shareChange) subscribe(b shareCall, before *shareMember) (changed bool) {
	if before == nil {
		c.leader.env.Logger.Debug("group member joins",
			"group", c.group.id, "member", b.req.MemberID, "client", b.client.ID,
			"protocol", "share")
		c.do(shareMemberStored{c.group.id, b.subscription(&shareMember{})})
		return true
	}
	s := b.subscription(before)
	if !s.equal(&before.shareSubscription) {
		c.do(shareMemberStored{c.group.id, s})
	}
	return !slices.Equal(s.topics, before.topics)
}

// reconcile gives a member its target assignment. Several members can have the same partition, so
// it does not wait for others to revoke any.
func (c *shareChange) reconcile(id string) *shareMember {
	g, m := c.group, c.group.members[id]
	if m.epoch == g.targetEpoch {
		return m
	}
	c.do(shareAssignmentStored{g.id, id, shareAssignment{epoch: g.targetEpoch, previousEpoch: m.epoch, assigned: g.target[id]}})
	m = g.members[id]
	c.leader.env.Logger.Debug("group member's assignment", "group", g.id, "member", id, "epoch", m.epoch, "assigned", m.assigned.count())
	return m
}

// leaveShare answers the heartbeat by which a member leaves.
func (l *Leader) leaveShare(b shareCall) *refusal {
	g := l.shares[b.req.GroupID]
	switch {
	case g == nil:
		return l.notFound(b.req.GroupID, shareType)
	case g.members[b.req.MemberID] == nil:
		return refuse(kerr.UnknownMemberID, "Member %s is not a member of group %s.", b.req.MemberID, g.id)
	}
	l.env.Logger.Debug("group member left", "group", g.id, "member", b.req.MemberID)
	resp := kmsg.NewPtrShareGroupHeartbeatResponse()
	resp.MemberID, resp.MemberEpoch = &b.req.MemberID, leftEpoch
	c := l.shareChange(g)
	c.remove(b.req.MemberID)
	c.commit(whenDurable(b.req, resp, b.reply))
	return nil
}

// shareWait is the shortest heartbeat interval while share partitions are being created.
const shareWait = 50 * time.Millisecond

// shareHeartbeatInterval returns the interval until a member's next heartbeat:
// share.heartbeat.interval.ms of the group. It is shorter while share partitions are being created,
// so that members do not wait a whole interval for their first assignment. Then it is as long as
// the creation has taken so far.
func (l *Leader) shareHeartbeatInterval(g *shareGroup, now time.Time) time.Duration {
	interval := l.heartbeatInterval(g.id, shareType, l.env.Config.ShareHeartbeatInterval, l.env.Config.ShareSessionTimeout)
	if len(g.partitions[shareInitializing])+len(g.partitions[shareAdding]) > 0 {
		interval = min(interval, max(now.Sub(g.initializing), shareWait))
	}
	return interval
}

func shareHeartbeatAssignment(assigned assignment) *kmsg.ShareGroupHeartbeatResponseAssignment {
	a := kmsg.NewShareGroupHeartbeatResponseAssignment()
	a.TopicPartitions = make([]kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition, 0, len(assigned))
	for _, topic := range sortedTopics(assigned) {
		t := kmsg.NewShareGroupHeartbeatResponseAssignmentTopicPartition()
		t.TopicID, t.Partitions = topic, assigned[topic]
		a.TopicPartitions = append(a.TopicPartitions, t)
	}
	return &a
}
