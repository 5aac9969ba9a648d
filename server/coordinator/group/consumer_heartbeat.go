package group

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// heartbeatMemberID is the first version of ConsumerGroupHeartbeat in which the client chooses the
// member id (KIP-1082).
const heartbeatMemberID = 1

func (r *refusal) response() *kmsg.ConsumerGroupHeartbeatResponse {
	resp := kmsg.NewPtrConsumerGroupHeartbeatResponse()
	resp.ErrorCode, resp.ErrorMessage = r.err.Code, &r.message
	return resp
}

// consumerCall is a ConsumerGroupHeartbeat that is being handled.
type consumerCall struct {
	call[*kmsg.ConsumerGroupHeartbeatRequest]
}

// consumerHeartbeat answers ConsumerGroupHeartbeat, by which a member joins, stays in and leaves a
// consumer group. The member sends its subscription and the partitions that it owns. The response
// has its assignment.
func (l *Leader) consumerHeartbeat(now time.Time, client Client, req *kmsg.ConsumerGroupHeartbeatRequest, reply Reply) {
	b := consumerCall{call[*kmsg.ConsumerGroupHeartbeatRequest]{now, client, req, reply}}
	r := l.validateHeartbeat(req)
	switch {
	case r != nil:
	case req.MemberEpoch < 0:
		r = l.leaveConsumer(b)
	default:
		r = l.updateConsumerMember(b)
	}
	if r != nil {
		reply(r.response())
	}
}

func (l *Leader) validateHeartbeat(req *kmsg.ConsumerGroupHeartbeatRequest) *refusal {
	empty := func(s *string) bool { return s != nil && strings.TrimSpace(*s) == "" }
	switch {
	case empty(&req.Group):
		return refuse(kerr.InvalidRequest, "GroupId can't be empty.")
	case empty(req.InstanceID):
		return refuse(kerr.InvalidRequest, "InstanceId can't be empty.")
	case empty(req.RackID):
		return refuse(kerr.InvalidRequest, "RackId can't be empty.")
	case empty(&req.MemberID) && (req.MemberEpoch != 0 || req.Version >= heartbeatMemberID):
		return refuse(kerr.InvalidRequest, "MemberId can't be empty.")
	case req.MemberEpoch < staticLeftEpoch:
		return refuse(kerr.InvalidRequest, "MemberEpoch is invalid.")
	case req.MemberEpoch == staticLeftEpoch && req.InstanceID == nil:
		return refuse(kerr.InvalidRequest, "InstanceId can't be null.")
	}
	if req.MemberEpoch == 0 {
		switch {
		case req.RebalanceTimeoutMillis == -1:
			return refuse(kerr.InvalidRequest, "RebalanceTimeoutMs must be provided in first request.")
		case req.Topics == nil || len(req.Topics) > 0:
			return refuse(kerr.InvalidRequest, "TopicPartitions must be empty when (re-)joining.")
		case req.SubscribedTopicNames == nil && req.SubscribedTopicRegex == nil:
			return refuse(kerr.InvalidRequest,
				"Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.")
		}
	}
	if a := req.ServerAssignor; a != nil && !slices.Contains(l.env.Config.ConsumerAssignors, *a) {
		return refuse(kerr.UnsupportedAssignor, "ServerAssignor %s is not supported. Supported assignors: %s.",
			*a, strings.Join(l.env.Config.ConsumerAssignors, ", "))
	}
	if re := req.SubscribedTopicRegex; re != nil && *re != "" {
		return l.checkRegex(*re)
	}
	return nil
}

// updateConsumerMember answers the heartbeat of a member that joins or stays.
func (l *Leader) updateConsumerMember(b consumerCall) *refusal {
	req := b.req
	if namesSize(req.SubscribedTopicNames) > l.env.Config.MaxMemberBytes {
		return refuse(kerr.InvalidRequest, "The subscription is too large.")
	}
	c, r := l.consumerGroupFor(b)
	if r != nil {
		return r
	}
	g := c.group
	id := req.MemberID
	if id == "" {
		id = l.env.NewID()
	}
	before := g.members[id]
	replaced, r := g.checkMember(b, before)
	if r != nil {
		return r
	}
	if req.SubscribedTopicRegex != nil || req.SubscribedTopicNames != nil {
		next := b.subscription(cmp.Or(replaced, before, &consumerMember{}), id)
		if r := l.admitRegex(g, &next); r != nil {
			return r
		}
	}
	l.consumers[g.id] = g
	g.emptySince = 0
	g.topics.allow(l.rights)
	changed := c.subscribe(b, id, before, replaced)
	c.refreshTopics(b.now, changed)
	if r := c.retarget(b.now); r != nil {
		c.revert(b.now, id, before, replaced != nil)
		c.commit(whenDurable(req, r.response(), b.reply))
		return nil
	}
	m := c.reconcile(id, owned(req.Topics), b.now)
	l.restartConsumerSession(g, m, b.now)

	resp := kmsg.NewPtrConsumerGroupHeartbeatResponse()
	resp.MemberID, resp.MemberEpoch = &id, m.epoch
	interval := l.heartbeatInterval(g.id, consumerType, l.env.Config.ConsumerHeartbeatInterval, l.env.Config.ConsumerSessionTimeout)
	resp.HeartbeatIntervalMillis = int32(interval.Milliseconds())
	full := req.MemberEpoch == 0 || req.RebalanceTimeoutMillis != -1 && req.Topics != nil &&
		(req.SubscribedTopicNames != nil || req.SubscribedTopicRegex != nil)
	if full || before == nil || !m.assigned.samePartitions(before.assigned) {
		resp.Assignment = heartbeatAssignment(m.assigned)
	}
	c.commit(whenDurable(req, resp, b.reply))
	return nil
}

// revert takes back a subscription whose assignment was refused, so that it does not stop the other
// members. A member that has just joined is removed. before is the member before its request.
func (c *consumerChange) revert(now time.Time, id string, before *consumerMember, replaces bool) {
	g := c.group
	switch {
	case before == nil || replaces:
		c.leader.removeConsumers(c, now, []string{id})
	case !before.memberSubscription.equal(&g.members[id].memberSubscription):
		c.do(consumerMemberStored{g.id, before.memberSubscription})
		c.refreshTopics(now, true)
	}
}

// consumerGroupFor returns the group of a heartbeat, as a change to which the heartbeat's records
// are added. If a member joins a group that does not exist, the change creates it, and the caller
// adds the group to l.consumers. A classic group becomes a consumer group if the configuration
// allows it.
func (l *Leader) consumerGroupFor(b consumerCall) (*consumerChange, *refusal) {
	id := b.req.Group
	full := func(members int, known bool) *refusal {
		if members < int(l.env.Config.ConsumerMaxSize) || known {
			return nil
		}
		return refuse(kerr.GroupMaxSizeReached, "The consumer group has reached its maximum capacity of %d members.",
			l.env.Config.ConsumerMaxSize)
	}
	if g := l.consumers[id]; g != nil {
		if n := namesSize(b.req.SubscribedTopicNames); n > 0 && g.size(b.req.MemberID)+n > l.env.Config.MaxGroupBytes {
			return nil, refuse(kerr.GroupMaxSizeReached, "The subscriptions of the consumer group are too large together.")
		}
		return l.consumerChange(g), full(len(g.members), g.members[b.req.MemberID] != nil)
	}
	classic := l.findClassic(id)
	switch {
	case l.shares[id] != nil, l.streams[id] != nil:
		return nil, l.notFound(id, consumerType)
	case b.req.MemberEpoch != 0 && classic == nil:
		return nil, refuse(kerr.GroupIDNotFound, "Consumer group %s not found.", id)
	case b.req.MemberEpoch != 0:
		return nil, l.notFound(id, consumerType)
	case classic == nil:
	case classic.state == stateEmpty:
		l.dropClassicGroup(classic)
	default:
		if r := full(len(classic.members), classic.byID[b.req.MemberID] != nil); r != nil {
			return nil, r
		}
		return l.upgrade(classic, b.now)
	}
	c := l.consumerChange(l.newConsumerGroup(id, newConsumerState()))
	c.set(firstEpoch, firstEpoch, 0)
	return c, nil
}

// checkMember checks the ids and the epoch of a heartbeat. m is the member, nil for a new one. If a
// static member replaces an earlier one with the same instance id, it returns that one.
func (g *consumerGroup) checkMember(b consumerCall, m *consumerMember) (replaced *consumerMember, r *refusal) {
	req := b.req
	if req.InstanceID == nil {
		if m == nil && req.MemberEpoch != 0 {
			return nil, refuse(kerr.UnknownMemberID, "Member %s is not a member of group %s.", req.MemberID, g.id)
		}
		return nil, m.checkEpoch(req)
	}
	current := g.members[g.static[*req.InstanceID]]
	switch {
	case current == nil && req.MemberEpoch != 0:
		return nil, refuse(kerr.UnknownMemberID, "Instance id %s is unknown.", *req.InstanceID)
	case current == nil:
		return nil, m.checkEpoch(req)
	case req.MemberEpoch != 0 && current != m:
		return nil, refuse(kerr.FencedInstanceID, "Static member %s with instance id %s was fenced by member %s.",
			req.MemberID, *req.InstanceID, current.id)
	case req.MemberEpoch != 0:
		return nil, m.checkEpoch(req)
	case current == m && m.epoch != staticLeftEpoch:
		return nil, nil // it joins again, maybe because the response was lost; Kafka returns UNRELEASED_INSTANCE_ID
	case current.epoch != staticLeftEpoch && current.classic == nil:
		return nil, refuse(kerr.UnreleasedInstanceID,
			"Static member %s with instance id %s cannot join the group because the instance id is owned by %s member.",
			req.MemberID, *req.InstanceID, current.id)
	}
	return current, nil
}

// checkEpoch fences a member with a wrong epoch. See checkMemberEpoch. The previous epoch is
// accepted from a member that owns only partitions of its current assignment.
func (m *consumerMember) checkEpoch(req *kmsg.ConsumerGroupHeartbeatRequest) *refusal {
	if m == nil {
		return nil
	}
	previous := req.MemberEpoch == m.previousEpoch && m.assigned.contains(owned(req.Topics))
	return checkMemberEpoch(consumerType, req.MemberEpoch, m.epoch, previous)
}

// subscription returns the member's new subscription. Fields that the request leaves out keep their
// values.
func (b consumerCall) subscription(before *consumerMember, id string) memberSubscription {
	s := before.memberSubscription
	req := b.req
	s.id, s.client, s.classic = id, b.client, nil
	if req.InstanceID != nil {
		s.instanceID = req.InstanceID
	}
	if req.RackID != nil {
		s.rackID = req.RackID
	}
	if req.RebalanceTimeoutMillis != -1 {
		s.rebalanceTimeout = req.RebalanceTimeoutMillis
	}
	if req.SubscribedTopicNames != nil {
		s.topics = sortedSet(req.SubscribedTopicNames)
	}
	if req.SubscribedTopicRegex != nil {
		s.regex = *req.SubscribedTopicRegex
	}
	if req.ServerAssignor != nil {
		s.assignor = *req.ServerAssignor
	}
	return s
}

func sortedSet(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

// subscribe stores a member's subscription. It reports whether a new assignment is needed.
func (c *consumerChange) subscribe(b consumerCall, id string, before, replaced *consumerMember) (changed bool) {
	switch {
	case replaced != nil:
		c.replace(replaced, b.subscription(replaced, id))
		before = replaced
	case before == nil:
		s := b.subscription(&consumerMember{}, id)
		c.leader.logRebalance(len(c.group.members) > 0, "group member joins",
			"group", c.group.id, "member", id, "client", s.client.ID)
		c.do(consumerMemberStored{c.group.id, s})
		return len(s.topics) > 0 || s.regex != ""
	default:
		if s := b.subscription(before, id); !s.equal(&before.memberSubscription) {
			c.do(consumerMemberStored{c.group.id, s})
		}
	}
	now := c.group.members[id]
	return !slices.Equal(now.topics, before.topics) || now.regex != before.regex
}

// replace replaces a static member with one that has a new member id. The new one keeps the
// assignment. Its epoch is 0 until its first response has told it the assignment.
func (c *consumerChange) replace(old *consumerMember, s memberSubscription) {
	g := c.group
	target := g.target[old.id]
	c.leader.env.Logger.Info("static group member is replaced", "group", g.id, "instance", *old.instanceID, "member", s.id,
		"former", old.id)
	c.do(consumerMemberRemoved{g.id, old.id})
	c.do(consumerMemberStored{g.id, s})
	c.do(consumerTargetStored{g.id, s.id, target})
	a := old.memberAssignment
	a.epoch, a.previousEpoch = 0, 0
	c.do(consumerAssignmentStored{g.id, s.id, a})
}

// reconcile takes a member one step towards its target assignment.
func (c *consumerChange) reconcile(id string, owned *assignment, now time.Time) *consumerMember {
	g, m := c.group, c.group.members[id]
	next := reconcile(&m.memberAssignment, g.targetEpoch, g.target[id], owned, g.free)
	if next.equal(&m.memberAssignment) {
		return m
	}
	c.do(consumerAssignmentStored{g.id, id, next})
	m = g.members[id]
	logAssignment(c.leader, g.id, id, &m.memberAssignment)
	c.leader.limitRevocation(g.live[id], m.state == memberRevoking && m.classic == nil, now.Add(millis(m.rebalanceTimeout)))
	return m
}

// owned returns the partitions that a member reports to own; nil if the request does not list them.
func owned(topics []kmsg.ConsumerGroupHeartbeatRequestTopic) *assignment {
	if topics == nil {
		return nil
	}
	a := make(assignment, len(topics))
	for _, t := range topics {
		a[t.TopicID] = append(a[t.TopicID], t.Partitions...)
	}
	return &a
}

func heartbeatAssignment(o ownership) *kmsg.ConsumerGroupHeartbeatResponseAssignment {
	a := kmsg.NewConsumerGroupHeartbeatResponseAssignment()
	a.Topics = make([]kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic, 0, len(o))
	partitions := o.partitions()
	for _, topic := range sortedTopics(partitions) {
		t := kmsg.NewConsumerGroupHeartbeatResponseAssignmentTopic()
		t.TopicID, t.Partitions = topic, partitions[topic]
		a.Topics = append(a.Topics, t)
	}
	return &a
}
